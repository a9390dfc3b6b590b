package records

import (
	"errors"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// onDisk returns records on a disk with faults.
func onDisk(t *testing.T, fault func(vfs.Op) error) *Records {
	return must(Open(configForTest(vfs.NewFaulty(fsForTest(t), fault))))
}

func TestRecordIsWrittenAgainAfterRoomWasMade(t *testing.T) {
	isFull := false
	r := onDisk(t, func(op vfs.Op) error {
		if op.Kind == vfs.OpWrite && isFull {
			return syscall.EDQUOT
		}
		return nil
	})
	isFull, r.makeRoom = true, func() bool { return false }
	if err := r.Begin(memory.New(), node.NewClock()); !errors.Is(err, syscall.EDQUOT) {
		t.Errorf("got %v, want why it did not begin", err)
	}
	r.makeRoom = func() bool { isFull = false; return true }
	if err := r.Begin(memory.New(), node.NewClock()); err != nil || r.Incarnation() == 0 {
		t.Errorf("got %v, run %d", err, r.Incarnation())
	}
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
		err := r.Begin(memory.New(), node.NewClock())
		if !errors.Is(err, vfs.ErrSync) || !errors.Is(err, syscall.EIO) {
			t.Errorf("got %v, want ErrSync", err)
		}
	}
}

func TestEntriesOfALogThatTheSameBatchRemovesAreForgotten(t *testing.T) {
	r := onDisk(t, func(vfs.Op) error { return nil })
	entries := []core.Entry{{Position: core.Position{Term: 1, Index: 1}}}
	r.afterWrite([]core.Update{
		{Group: 7, Entries: entries}, {Group: 8, Entries: entries}, {Group: 7, Remove: true},
	})
	if got := r.written.list(); len(got) != 1 || got[0].Group != 8 {
		t.Errorf("got %+v, want only group 8", got)
	}
}
