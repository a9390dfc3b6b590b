package pebble

import (
	"errors"
	"io/fs"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/keyed"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// openLosing returns a store with one group, and a flag. Once the flag is set, some operations on
// the files with a suffix fail as if their directory had been removed.
func openLosing(t *testing.T, suffix string, kinds ...vfs.OpKind) (store, *atomic.Bool) {
	t.Helper()
	isLost := new(atomic.Bool)
	s := mustOpen(t, vfs.NewFaulty(vfs.NewMemory(1), func(op vfs.Op) error {
		if isLost.Load() && slices.Contains(kinds, op.Kind) && filepath.Ext(op.Path) == suffix {
			return fs.ErrNotExist
		}
		return nil
	}))
	t.Cleanup(func() { _ = s.Close() }) // the store may have failed
	if err := s.Write([]core.Update{update(0)}); err != nil {
		t.Fatal(err)
	}
	return s.(store), isLost
}

// TestMissingTableFailsEveryRead, and neither ends nor blocks the reader's goroutine.
func TestMissingTableFailsEveryRead(t *testing.T) {
	s, isLost := openLosing(t, tableSuffix, vfs.OpOpen)
	isLost.Store(true)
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
	s, isLost := openLosing(t, logSuffix, vfs.OpCreate, vfs.OpRename)
	isLost.Store(true)
	err := s.Erase(func(int) error { return nil })
	if !errors.Is(err, core.ErrPoisoned) || !strings.Contains(err.Error(), "directory is missing") {
		t.Errorf("got %v, want ErrPoisoned for a missing directory", err)
	}
}

// TestViewEndsAfterAWriteHasFailed to create a log. Pebble then panics while it holds its mutex,
// which the last iterator of an earlier state needs to close.
func TestViewEndsAfterAWriteHasFailed(t *testing.T) {
	s, isLost := openLosing(t, logSuffix, vfs.OpCreate, vfs.OpRename)
	large := update(1)
	large.Entries[0].Data = make([]byte, defaultMemtableBytes)
	err := s.tree.View(func(keyed.View) error {
		if err := s.tree.db.Flush(); err != nil {
			t.Fatal(err)
		}
		isLost.Store(true)
		return s.Write([]core.Update{large})
	})
	if err == nil || !strings.Contains(err.Error(), "directory is missing") {
		t.Errorf("got %v, want an error for a missing directory", err)
	}
}

// TestUnknownDiskSizeForcesNoFlush, which would need a new log in the missing directory.
func TestUnknownDiskSizeForcesNoFlush(t *testing.T) {
	s, isLost := openLosing(t, logSuffix, vfs.OpCreate, vfs.OpRename)
	s.tree.space = func(string) (free, size uint64) { return 0, 0 }
	s.tree.files.tables.isOn.Store(true)
	isLost.Store(true)
	if err := s.tree.files.tables.reclaim(); err != nil {
		t.Errorf("got %v, want no flush", err)
	}
}
