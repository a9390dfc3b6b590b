package pebble

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/erasetest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestEraseLeavesNoRemovedEntry(t *testing.T) {
	erasetest.Run(t, func(dir string) (core.Store, error) {
		return Open(vfs.OS(), dir, Config{MemtableBytes: 128 << 10})
	})
}
