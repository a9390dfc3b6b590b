package pebble

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// openLosing returns a store with one group. From then on, an operation on the files with a suffix
// fails as if their directory had been removed.
func openLosing(t *testing.T, kind vfs.OpKind, suffix string) store {
	t.Helper()
	var isLost atomic.Bool
	s := mustOpen(t, vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if isLost.Load() && op.Kind == kind && filepath.Ext(op.Path) == suffix {
			return fs.ErrNotExist
		}
		return nil
	}))
	t.Cleanup(func() { _ = s.Close() }) // the store may have failed
	if err := s.Write([]core.Update{update(0)}); err != nil {
		t.Fatal(err)
	}
	isLost.Store(true)
	return s.(store)
}

// TestMissingTableFailsEveryRead, and neither ends nor blocks the reader's goroutine.
func TestMissingTableFailsEveryRead(t *testing.T) {
	s := openLosing(t, vfs.OpOpen, tableSuffix)
	if err := s.tree.db.Flush(); err != nil {
		t.Fatal(err)
	}
	for range 2 {
		if _, err := s.State(1); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("got %v, want ErrCorrupt", err)
		}
	}
}

// TestLogThatCannotBeCreatedPoisonsTheStore, and does not end the process.
func TestLogThatCannotBeCreatedPoisonsTheStore(t *testing.T) {
	s := openLosing(t, vfs.OpCreate, logSuffix)
	err := s.Erase(func(int) error { return nil })
	if !errors.Is(err, core.ErrPoisoned) || !strings.Contains(err.Error(), "directory is missing") {
		t.Errorf("got %v, want ErrPoisoned for a missing directory", err)
	}
}
