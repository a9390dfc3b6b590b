package node

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// disk writes batches to the store, one at a time. Updates that arrive during a write form the next
// batch (group commit). Starting that batch during the sync would split the same clients among more
// syncs, and a frame of persist/wal could no longer prove that the frames before it were durable.
type disk struct {
	handler   *Handler
	room      core.RoomStore // the store, if it warns before its disk is full; else nil
	busy      bool
	since     core.Instant // when the write in progress began
	offered   core.Instant // when it was last passed to the store
	full      bool         // the store refused the batch for lack of space; retry it at next
	next      core.Instant
	sick      bool // as last reported to the engine
	timing    timing
	gathering diskBatch
	writing   diskBatch
}

// diskBatch is the argument of one Store.Write, and what waits for it.
type diskBatch struct {
	number    uint64 // the newest Effects.Batch in it
	updates   []core.Update
	after     engine.Outbox
	installed []engine.Installed
	then      []func() // called once the batch is durable
}

// add adds the writes of an engine step to the next batch, with the messages that depend on them or
// on earlier writes.
func (d *disk) add(out *engine.Effects) {
	d.gathering.number = out.Batch
	d.gathering.updates = append(d.gathering.updates, out.Write...)
	out.AfterWrite.Move(&d.gathering.after)
	d.gathering.installed = append(d.gathering.installed, out.Installed...)
	if !d.busy {
		d.flush()
	}
}

// addOwn adds an update that the engine has not made to the next batch. The next Handle starts it.
func (d *disk) addOwn(u core.Update, then func()) {
	d.gathering.updates = append(d.gathering.updates, u)
	d.gathering.then = append(d.gathering.then, then)
}

// flush starts the next write. If there is nothing to write, all earlier writes are durable, and it
// sends the messages at once.
func (d *disk) flush() {
	if len(d.gathering.updates) == 0 {
		d.handler.deferred.send(d.handler.transport, &d.gathering.after)
		d.gathering.after.Reset()
		return
	}
	d.busy, d.since = true, d.handler.now
	d.gathering, d.writing = d.writing, d.gathering
	d.handler.observeUpdates(StageDiskWait, d.writing.updates, d.since)
	d.write()
}

// write passes the batch to the store, on the disk worker.
func (d *disk) write() {
	d.offered = d.handler.now
	d.handler.workers.Go(Worker{Kind: WorkerDisk}, func() func() {
		err := d.handler.config.Store.Write(d.writing.updates)
		return func() { d.wrote(err) }
	})
}

// fullRetry is the time between attempts to write to a full disk, in nanoseconds.
const fullRetry core.Instant = 100e6

// hungFactor is how many times as long as the recent writes a write must take to hang. Otherwise no
// node could lead if all disks were slow. A leader with the only slow disk hands over by another
// rule: see raft.Config.SlowWaitTicks.
const hungFactor = 4

// check reports whether the disk is healthy enough for a leader: no write hangs, and none waits for
// space. It retries a write that the store refused for lack of space; nothing of it was written.
func (d *disk) check() bool {
	h := d.handler
	if d.full && h.now >= d.next {
		d.full = false
		d.next = h.now + fullRetry
		d.write()
	}
	age := int64(h.now - d.since)
	isOverdue := d.busy && age >= h.config.HungDisk
	hangs := isOverdue && (d.sick || age >= hungFactor*d.timing.mean(h.now))
	awaitsSpace := d.busy && d.next > 0
	sick := hangs || awaitsSpace
	if sick != d.sick {
		d.sick = sick
		if sick {
			h.config.Log.Error("the disk hangs or is full: this node does not lead", "full", d.next > 0)
		} else {
			h.config.Log.Info("the disk has recovered: this node may lead")
		}
	}
	return !sick
}

// short reports whether the store is about to run out of space.
func (d *disk) short() bool { return d.room != nil && d.room.Short() }

// wrote finishes a write. If the write failed, the contents of the disk are unknown: the node
// stops, and messages that depend on the write are never sent. ErrFull is the exception: the store
// has written nothing, and check retries. The next write starts in add, together with the updates
// of this step.
func (d *disk) wrote(err error) {
	h := d.handler
	if errors.Is(err, core.ErrFull) && h.err == nil {
		d.full, d.next = true, h.config.Clock.Now()+fullRetry
		return
	}
	d.busy, d.next = false, 0
	now := h.config.Clock.Now()
	took := int64(now - d.offered) // without the time that the write waited for space
	d.timing.add(took, now)
	h.work.Writes, h.work.WriteNS = h.work.Writes+1, h.work.WriteNS+took
	for i := range d.writing.updates {
		h.work.WrittenEntries += uint64(len(d.writing.updates[i].Entries))
	}
	if err != nil {
		h.fail(fmt.Errorf("write to store: %w", err))
	}
	if h.err != nil {
		return
	}
	h.completed.Wrote = d.writing.number
	h.deferred.send(h.transport, &d.writing.after)
	h.observeUpdates(StageDisk, d.writing.updates, now)
	for _, i := range d.writing.installed {
		h.remover.installed(i)
	}
	for _, f := range d.writing.then {
		f()
	}
	d.writing.reset()
}

func (b *diskBatch) reset() {
	clear(b.updates)
	b.updates = b.updates[:0]
	b.after.Reset()
	b.installed, b.then = b.installed[:0], nil
}
