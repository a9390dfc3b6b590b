package pebble

import (
	"errors"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestFailedSyncOfEraseIsFatal(t *testing.T) {
	var isBroken atomic.Bool
	s, err := Open(vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if isBroken.Load() && (op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir) {
			return errors.New("the disk has failed")
		}
		return nil
	}), "pebble", Config{MemtableBytes: 128 << 10})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	isBroken.Store(true)
	err = s.(core.ErasingStore).Erase(func(int) error { return nil })
	if !errors.Is(err, core.ErrPoisoned) {
		t.Errorf("got %v, want ErrPoisoned", err)
	}
}
