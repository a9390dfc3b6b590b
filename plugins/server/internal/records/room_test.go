package records

import (
	"context"
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// onDisk returns records on a disk with faults.
func onDisk(t *testing.T, fault func(vfs.Op) error) *Records {
	return must(Open(configForTest(vfs.NewFaulty(fsForTest(t), fault))))
}

// TestStartWaitsForRoom on a full disk, as long as the node is not told to stop.
func TestStartWaitsForRoom(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var full time.Time // until then
		r := onDisk(t, func(op vfs.Op) error {
			if op.Kind == vfs.OpWrite && time.Now().Before(full) {
				return syscall.EDQUOT
			}
			return nil
		})
		begun := time.Now()
		full = begun.Add(time.Minute)
		err := r.Begin(t.Context(), memory.New(), node.NewClock())
		if err != nil || r.Incarnation() == 0 {
			t.Errorf("got %v, run %d", err, r.Incarnation())
		}
		if took := time.Since(begun); took < time.Minute || took > time.Minute+roomPeriod {
			t.Errorf("it began after %v, want a minute", took)
		}
		full = time.Now().Add(time.Hour)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		if err := r.Begin(ctx, memory.New(), node.NewClock()); !errors.Is(err, syscall.EDQUOT) {
			t.Errorf("got %v, want why it did not begin", err)
		}
	})
}

// TestFailedSyncOfARecord is told from other errors: the node must not go on.
func TestFailedSyncOfARecord(t *testing.T) {
	for _, kind := range []vfs.OpKind{vfs.OpSync, vfs.OpSyncDir} {
		armed := false
		r := onDisk(t, func(op vfs.Op) error {
			if armed && op.Kind == kind {
				return syscall.EIO
			}
			return nil
		})
		armed = true
		err := r.Begin(t.Context(), memory.New(), node.NewClock())
		if !errors.Is(err, vfs.ErrSync) || !errors.Is(err, syscall.EIO) {
			t.Errorf("got %v, want ErrSync", err)
		}
	}
}
