package persisttest

import (
	"errors"
	"fmt"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// A store has roomWait to notice that there is room again. It is asked after each roomPause.
const (
	roomWait  = 20 * time.Second
	roomPause = 10 * time.Millisecond
)

// fillingDisk is full from an operation on, until hasRoom is set.
type fillingDisk struct {
	countdown
	hasRoom atomic.Bool
}

func fullAt(operation int) *fillingDisk {
	return &fillingDisk{countdown: countdown{at: operation, fault: syscall.ENOSPC, more: true}}
}

func (d *fillingDisk) hook(op vfs.Op) error {
	err := d.countdown.hook(op)
	switch op.Kind {
	case vfs.OpCreate, vfs.OpMkdir, vfs.OpWrite, vfs.OpPreallocate:
		if !d.hasRoom.Load() {
			return err
		}
	}
	return nil
}

// checkFullDisk fills the disk before each operation of a history, until the store is reopened. If
// the store returns core.ErrFull, it does so again and makes room while the store is open.
func checkFullDisk(b *bench) error {
	if errors.Is(b.crashable(), errOwnFiles) {
		return b.insist(func(b *bench) error { return b.suffer(diskIsFull) })
	}
	return b.everyOperation(func(h *history, seed uint64, at int) error {
		full := fullAt(at)
		fresh := &bench{Subject: b.Subject, disk: vfs.NewMemory(seed), hook: full.hook, dir: b.dir}
		acknowledged, failed := 0, error(nil)
		if err := fresh.open(); err == nil {
			if acknowledged, failed = h.play(fresh.store); failed != nil {
				err = poisoned(fresh.store, failed, h)
			}
			fresh.store.Close() // may fail, too
			if err != nil {
				return fmt.Errorf("disk full at %v: %w", full.failedOp(), err)
			}
		}
		err := fresh.survives(h, acknowledged, &full.countdown)
		if err == nil && errors.Is(failed, core.ErrFull) {
			err = b.waitsForRoom(h, seed, fullAt(at))
		}
		return err
	})
}

// waitsForRoom does what a node does after core.ErrFull: it keeps reading, and repeats the batch.
func (b *bench) waitsForRoom(h *history, seed uint64, full *fillingDisk) error {
	fresh := &bench{Subject: b.Subject, disk: vfs.NewMemory(seed), hook: full.hook, dir: b.dir}
	if fresh.open() != nil {
		return nil // work in the background has changed the order of the operations
	}
	defer func() { fresh.store.Close() }() // in whatever state it is
	n, err := h.play(fresh.store)
	if !errors.Is(err, core.ErrFull) {
		return nil // likewise
	}
	err = fresh.isUnchanged(h.states[h.counts[n]])
	if err == nil {
		full.hasRoom.Store(true)
		err = fresh.repeat(h.batches[n], !isShort(b.store))
	}
	if err == nil {
		err = h.resume(fresh, h.counts[n+1])
	}
	if err != nil {
		return fmt.Errorf("disk full at %v, and Write has returned ErrFull: %w", full.failedOp(), err)
	}
	return nil
}

// isUnchanged compares the store with its description from before a refused batch.
func (b *bench) isUnchanged(before string) error {
	got, err := describe(b.store)
	if err == nil && got != before {
		err = fmt.Errorf("nothing may be written, but the store has changed; %s", difference(got, before))
	}
	return err
}

// repeat writes a batch that was refused, now that there is room. If hadRoom is set, the store was
// not short of space before the fault, and must cease to be: a node takes no commands until then.
func (b *bench) repeat(batch []core.Update, hadRoom bool) error {
	end := time.Now().Add(roomWait)
	err := b.store.Write(batch)
	for ; errors.Is(err, core.ErrFull) && time.Now().Before(end); err = b.store.Write(batch) {
		time.Sleep(roomPause)
	}
	if err != nil {
		return fmt.Errorf("write the batch again once there is room: %w", err)
	}
	for ; hadRoom && isShort(b.store); time.Sleep(roomPause) {
		if time.Now().After(end) {
			return fmt.Errorf("the method Short still returns true %v after there is room", roomWait)
		}
	}
	return nil
}

func isShort(s core.Store) bool {
	room, ok := core.As[core.RoomStore](s)
	return ok && room.Short()
}
