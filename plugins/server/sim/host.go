package sim

import (
	"errors"
	"fmt"
	"log/slog"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/snapfile"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/persist/wal"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Host is a computer. Its disk and clock outlive the node that runs on it.
type Host struct {
	ID      core.NodeID
	Disk    *vfs.Memory
	Clock   Clock
	Machine *scripting.Machine // nil while down
	Err     error              // why the node stopped or did not start

	w                *World
	handler          *node.Handler     // nil while down
	status           core.GroupStatus  // cached by Status
	hasStatus        bool              // status is valid
	store            core.Store        // of the newest incarnation
	calls            *callHost         // likewise
	appliedLevel     core.FeatureLevel // of the entries during Observer.Applied
	users            []string          // of the entries during Observer.Applied; nil: they have none
	claims           []string          // likewise
	inspecting       bool              // a checker reads the disk; faults do not apply
	incarnation      uint32
	events           engine.Events
	yields           bool // its last reply to a leader said that it has handed over for a slow disk
	done             []func()
	woken            bool
	paused           core.Instant // end of the pause of the process
	stalled          core.Instant // end of the stall of the disk
	damaged          bool         // the disk has lost data or may have
	dead             bool         // the host can never start again
	amnesia          *amnesia     // from the loss of a disk until the host counts again
	diskID           core.DiskID  // id of the current disk
	diskCount        core.DiskID  // number of disks that the host has had
	lostDisk         *lostDisk    // the previous disk; nil: none
	namesDisk        bool         // the node has Config.Disk set
	history          core.History // as stored by the node
	firstIncarnation uint32       // messages to earlier ones are dropped: they were for another disk

	bootstrap   core.Membership // the first membership of the group
	addr        core.Addr       // current address
	formerAddrs []core.Addr     // previous addresses
	successor   *Host           // the host that replaced this one
	lastWrites  writeOffsets
	busy        map[node.Worker]core.Instant

	jobTakes, jobTook core.Instant // of the job that runs; see nodeClock

	// DiskFault, if set, is called before each operation of the disk, as in vfs.NewFaulty.
	DiskFault func(vfs.Op) error
	// Takes draws the duration of a job of a worker.
	Takes func(node.Worker) core.Instant
}

func newHost(w *World, id core.NodeID) *Host {
	h := &Host{ID: id, w: w, lastWrites: writeOffsets{}, Disk: w.newDisk(), addr: address(id, 0),
		diskID: core.DiskID(id<<8 + 1), diskCount: 1,
		namesDisk: w.Options.Votes == VotesOfDisks || w.namesDisks}
	h.Takes = h.defaultDuration
	return h
}

// defaultDuration draws the duration of a job on a host without faults.
func (h *Host) defaultDuration(worker node.Worker) core.Instant {
	takes := 10_000 + core.Instant(h.w.schedule.Int64N(200_000))
	if worker.Kind == node.WorkerDisk {
		takes *= 10
	}
	return takes
}

// Up reports whether the node runs.
func (h *Host) Up() bool { return h.handler != nil }

// Status returns the status of the replica. The host must be up.
func (h *Host) Status() core.GroupStatus {
	if !h.hasStatus {
		h.status, h.hasStatus = h.handler.GroupStatus(core.DefaultGroup)
	}
	return h.status
}

// logTime returns the time that the host would give an entry now, or zero unless it leads. That of
// Status is as old as the last event.
func (h *Host) logTime() int64 {
	status, _ := h.handler.GroupStatus(core.DefaultGroup)
	return status.LogTime
}

// Start starts the node with the data on the disk. It also stores its error in Err.
func (h *Host) Start() error {
	h.incarnation++
	h.busy = map[node.Worker]core.Instant{}
	h.events, h.done, h.woken, h.paused = engine.Events{}, nil, false, 0
	h.hasStatus = false
	disk := h.Disk
	h.Err = h.open()
	if h.Err == nil && h.Disk != disk { // during an operation whose error a start only logs
		h.Err = errCut
	}
	if h.Err != nil {
		h.handler, h.Machine = nil, nil
		return fmt.Errorf("start host %d: %w", h.ID, h.Err)
	}
	h.w.record(traceStart, h.ID, uint64(h.incarnation))
	h.w.tell(func(o Observer) { o.Started(h) })
	h.tick()
	h.runTimers()
	h.runCalls()
	return nil
}

func (h *Host) open() error {
	quiet := slog.New(watchedLog{h.w})
	disk := vfs.NewFaulty(h.Disk, h.operation)
	store, err := wal.Open(disk, "wal", wal.Config{
		SegmentBytes: h.w.Options.SegmentBytes, Inline: true, Salt: uint64(h.ID), Logger: quiet,
	})
	if err != nil {
		return fmt.Errorf("open log: %w", err)
	}
	h.store = store
	snapshots, err := snapfile.Open(disk, "snapshots")
	if err != nil {
		return errors.Join(fmt.Errorf("open snapshots: %w", err), store.Close())
	}
	lua, err := scripting.NewEmpty(h.w.source, scripting.Config{Readers: 1})
	if err != nil {
		return errors.Join(fmt.Errorf("create machine: %w", err), store.Close())
	}
	lua.UseClock(h.Wall)
	settings := h.w.Options.Engine
	settings.Node, settings.Incarnation = h.ID, h.incarnation
	settings.Raft.Seed = h.w.schedule.Uint64()
	settings.Readiness, settings.Raft.API = true, h.api() // as in every server
	if h.namesDisk {
		settings.Disk, settings.History = h.diskID, h.history
		settings.Raft.FeatureLevel, settings.ServedLevel = core.NewestFeatureLevel(), core.ServedLevel
		if h.w.application != nil && h.w.Options.Language < ledgerLanguage {
			settings.Raft.FeatureLevel = core.LevelLanguage13 - 1 // the last that takes its convert
		}
		settings.NewHistory = core.HistoryID(h.ID)<<32 + core.HistoryID(h.incarnation)
	}
	h.handler, err = node.NewHandler(node.Config{
		Engine: settings, Cluster: 1,
		OnHistory:   func(known core.History) error { h.history = known; return nil },
		OnOlderCopy: func(c core.OlderCopy) { h.w.checkOlderCopy(c) },
		Groups:      []node.Group{{ID: core.DefaultGroup, Members: h.bootstrap}},
		Store:       &watchedStore{store, h}, Snapshots: snapshots, Clock: nodeClock{h},
		Log: quiet, ChunkBytes: h.w.Options.ChunkBytes, Allowance: h.allowance,
		Machine: func(core.GroupID) (core.StateMachine, error) {
			return &watchedMachine{Machine: lua, h: h}, nil
		},
	}, h)
	if err != nil {
		return errors.Join(err, store.Close())
	}
	h.Machine = lua
	h.handler.Connect(h)
	return nil
}

// api returns the client address that the node announces. It changes when the host moves.
func (h *Host) api() string { return "api-" + string(h.addr) }

// Kill ends the process. The disk keeps all writes, synced or not.
func (h *Host) Kill() { h.stop(StopKill); h.Disk = h.Disk.Kill() }

// Power cuts the power. The disk may lose unsynced writes.
func (h *Host) Power() { h.stop(StopPower); h.Disk = h.Disk.Crash() }

// lostDisk is a disk that was removed from a host, with what the host knew about it.
type lostDisk struct {
	disk    *vfs.Memory
	wrote   writeOffsets
	history core.History
	volume  core.DiskID
}

// Wipe replaces the disk of a host that is down by an empty one.
func (h *Host) Wipe() {
	h.diskCount++
	id := core.DiskID(h.ID<<8) + h.diskCount
	h.insert(lostDisk{h.w.newDisk(), writeOffsets{}, core.History{}, id})
}

// insert replaces the disk of a host that is down.
func (h *Host) insert(next lostDisk) {
	h.lostDisk = &lostDisk{h.Disk, h.lastWrites, h.history, h.diskID}
	h.Disk, h.lastWrites, h.history, h.diskID = next.disk, next.wrote, next.history, next.volume
	h.w.tell(func(o Observer) { o.Wiped(h) })
}

// Pause stops the process for a while, as SIGSTOP does.
func (h *Host) Pause(span core.Instant) { h.paused = max(h.paused, h.w.now+span) }

func (h *Host) stop(how StopKind) {
	if h.handler == nil {
		return
	}
	if h.amnesia != nil && !h.amnesia.placed {
		// core/raft/emptylog.go does not cover a restart with a part of the log.
		h.dead, h.amnesia = true, nil
	}
	h.w.record(traceStop, h.ID, uint64(how))
	h.w.tell(func(o Observer) { o.Stopped(h, how) })
	h.incarnation++
	h.handler, h.Machine, h.hasStatus = nil, nil, false
}

// Now implements core.Clock.
func (h *Host) Now() core.Instant { return h.Clock.now(h.w.now) }

// nodeClock is the clock of a host for its node. The job of a machine runs at one instant, but
// finds that its duration has passed, so that snapshots are due by the time of a replay here too.
type nodeClock struct{ *Host }

// Now implements core.Clock.
func (c nodeClock) Now() core.Instant { return c.Host.Now() + c.jobTook }

// DelayApply is called by the node before each batch of a machine.
func (c nodeClock) DelayApply() { c.jobTook = c.jobTakes }

// Wall implements core.Clock.
func (h *Host) Wall() int64 { return h.Clock.wall(h.w.now) }

// Go implements node.Workers. The job takes effect at the start or at the end of its duration, so a
// crash can come before it or between it and its completion.
func (h *Host) Go(worker node.Worker, job func() func()) {
	start := max(h.w.now, h.busy[worker], h.paused)
	if usesDisk(worker) {
		start = max(start, h.stalled)
	}
	end := start + h.Takes(worker) + h.faultDelay(worker)
	h.busy[worker] = end
	early, incarnation := h.w.schedule.Uint64()&1 == 0, h.incarnation
	var done func()
	work := func() {
		if h.incarnation == incarnation {
			h.jobTakes = end - start
			done = job()
			h.jobTook = 0
		}
	}
	if early {
		h.w.After(start-h.w.now, work)
	}
	h.w.After(end-h.w.now, func() {
		if !early {
			work()
		}
		if h.incarnation == incarnation && done != nil {
			h.done = append(h.done, done)
			h.wake()
		}
	})
}

// wake schedules a step of the handler unless one is due.
func (h *Host) wake() {
	if h.woken || h.handler == nil {
		return
	}
	h.woken = true
	incarnation := h.incarnation
	h.w.After(max(h.paused-h.w.now, 0), func() {
		if h.incarnation == incarnation {
			h.step()
		}
	})
}

func (h *Host) step() {
	h.woken = false
	if h.paused > h.w.now {
		h.wake()
		return
	}
	done := h.done
	h.done = nil
	h.w.record(traceStep, h.ID, uint64(len(done))<<32|uint64(len(h.events.Messages)))
	handler := h.handler
	h.hasStatus = false
	handler.Handle(done, &h.events)
	if h.handler != handler {
		return // a fault ended the node during the step
	}
	h.events.Reset()
	h.w.tell(func(o Observer) { o.Stepped(h) })
	if err := h.handler.Err(); err != nil {
		h.Err = err
		h.stop(StopFailed)
		h.Disk = h.Disk.Kill()
		if h.w.supervised {
			h.restartLater()
		}
	}
}

// tick schedules a step for the next tick of the handler.
func (h *Host) tick() {
	incarnation := h.incarnation
	delay := h.Clock.span(h.handler.NextTick() - h.Now())
	h.w.After(max(delay, Millisecond), func() {
		if h.incarnation == incarnation {
			h.wake()
			h.tick()
		}
	})
}

// Send implements core.Transport.
func (h *Host) Send(to core.Addr, messages []core.Message) { h.w.Net.send(h, to, messages) }

// Close implements core.Transport.
func (h *Host) Close() error { return nil }

func (h *Host) deliver(messages []core.Message) {
	if h.handler == nil {
		return
	}
	for i := range messages {
		h.w.tell(func(o Observer) { o.Delivered(h, &messages[i]) })
	}
	h.events.Messages = append(h.events.Messages, messages...)
	h.wake()
}

// Submit passes requests to the node, as core.Service does.
func (h *Host) Submit(requests ...core.Request) {
	if h.handler == nil {
		for _, q := range requests {
			q.Caller.Replied(q.Token, core.Reply{Err: core.ErrClosed})
		}
		return
	}
	h.events.Requests = append(h.events.Requests, requests...)
	h.wake()
}
