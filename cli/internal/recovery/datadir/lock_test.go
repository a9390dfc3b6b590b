package datadir

import (
	"errors"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestOnlyAWriterNeedsToSyncTheDirectory(t *testing.T) {
	fsys := vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncDir {
			return syscall.EINVAL
		}
		return nil
	})
	if _, err := lock(fsys, "."); !errors.Is(err, syscall.EINVAL) {
		t.Errorf("lock to write: got %v, want %v", err, syscall.EINVAL)
	}
	if _, err := lockToRead(fsys, "."); err != nil {
		t.Errorf("lock to read: %v", err)
	}
}
