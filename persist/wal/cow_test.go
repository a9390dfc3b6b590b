package wal

import (
	"errors"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// copyOnWrite is a file system such as btrfs: while it is full, even an overwrite fails.
type copyOnWrite struct {
	isFull  atomic.Bool
	fillsAt uint64 // the number of the operation that finds it full first; 0: none
	percent int64  // of a refused write that reaches the file
}

func (c *copyOnWrite) hook(op vfs.Op) error {
	if op.Number == c.fillsAt {
		c.isFull.Store(true)
	}
	switch {
	case !c.isFull.Load():
	case op.Kind == vfs.OpWrite:
		return &vfs.Short{Bytes: op.Length * c.percent / 100, Err: syscall.ENOSPC}
	case op.Kind == vfs.OpCreate, op.Kind == vfs.OpPreallocate,
		op.Kind == vfs.OpRename && strings.HasSuffix(op.Path, temporary):
		return syscall.ENOSPC
	}
	return nil
}

// TestCopyOnWriteWaitsForRoom fills the disk before each operation of the saga.
func TestCopyOnWriteWaitsForRoom(t *testing.T) {
	s := newSaga(t)
	for _, percent := range []int64{0, 60} {
		for at, refused := uint64(1), true; refused; at++ {
			var err error
			if refused, err = s.waits(t, &copyOnWrite{fillsAt: at, percent: percent}); err != nil {
				t.Fatalf("full from operation %d on, with %d%% of each write: %v", at, percent, err)
			}
		}
	}
}

// waits plays the saga, and makes room after a batch was refused twice. It reports whether the disk
// was full in time to refuse anything.
func (s *saga) waits(t *testing.T, disk *copyOnWrite) (refused bool, err error) {
	m := vfs.NewMemory(disk.fillsAt)
	l, err := Open(vfs.NewFaulty(m, disk.hook), testDir, s.config())
	if vfs.IsFull(err) {
		return true, nil // there was no log yet
	}
	must(t, err)
	for n, batch := range s.batches {
		if l.Write(batch) == nil {
			continue
		}
		if err := l.Write(batch); !errors.Is(err, core.ErrFull) || !l.Short() {
			return true, fmt.Errorf("got %v, short %v, want ErrFull", err, l.Short())
		}
		for _, shown := range []*Log{l, s.open(t, m.Fork(1)), s.open(t, m.Fork(1).Crash())} {
			if text(t, shown) != s.states[n] {
				return true, fmt.Errorf("the refusal of batch %d has changed the log", n)
			}
		}
		refused = true
		disk.isFull.Store(false)
		if err := l.Write(batch); err != nil {
			return true, fmt.Errorf("with room again: %w", err)
		}
	}
	if refused && l.Short() {
		return true, errors.New("the log is still short of space")
	}
	must(t, l.Close())
	return refused, s.survives(t, m.CrashWith(vfs.Cut{}), len(s.batches))
}

// A frame that is complete in the file may be read after a crash, so it cannot count as refused.
func TestCompleteFrameIsNotRefused(t *testing.T) {
	disk := &copyOnWrite{percent: 100}
	l := open(t, vfs.NewFaulty(vfs.NewMemory(1), disk.hook), small())
	disk.isFull.Store(true)
	if err := l.Write([]core.Update{install(1)}); err == nil || errors.Is(err, core.ErrFull) {
		t.Errorf("got %v, want an error other than ErrFull", err)
	}
	wantErr(t, "the next write", l.Write([]core.Update{install(1)}), core.ErrPoisoned)
}

// The entries that a refused batch was to move must be moved by a later one.
func TestRefusedBatchDoesNotStopCleaning(t *testing.T) {
	var logged strings.Builder
	c, disk := small(), &copyOnWrite{}
	c.Logger = slog.New(slog.NewTextHandler(&logged, &slog.HandlerOptions{Level: slog.LevelError}))
	l := open(t, vfs.NewFaulty(vfs.NewMemory(1), disk.hook), c)
	write(t, l, install(1), install(2))
	write(t, l, core.Update{Group: 1, Entries: entries(1, 1, 4, 50)})
	for i := core.Index(1); i < 300; i++ {
		u := core.Update{Group: 2, Entries: entries(1, i, i+1, 300), Snapshot: meta(1, i), Compact: i}
		disk.isFull.Store(true)
		wantErr(t, "a write to the full disk", l.Write([]core.Update{u}), core.ErrFull)
		disk.isFull.Store(false)
		write(t, l, u)
	}
	if n := len(l.index.segments); logged.Len() > 0 || n > 2*cleanSlack {
		t.Errorf("%d segments are kept; logged: %s", n, &logged)
	}
}

// Open, Close and an idle log do without the proof until there is room for it.
func TestProofWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		c, m, disk := small(), vfs.NewMemory(1), &copyOnWrite{}
		c.Inline = false
		l := open(t, vfs.NewFaulty(m, disk.hook), c)
		write(t, l, install(1))
		disk.isFull.Store(true)
		must(t, l.Close())
		l = open(t, vfs.NewFaulty(m, disk.hook), c)
		defer l.Close()
		for _, hasRoom := range []bool{false, true} {
			disk.isFull.Store(!hasRoom)
			<-time.After(5*proveAfter + 1)
			if got := proved(t, m); got != hasRoom {
				t.Errorf("with room %v: proved is %v", hasRoom, got)
			}
		}
		write(t, l, install(2))
	})
}
