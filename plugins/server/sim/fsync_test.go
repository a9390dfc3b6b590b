package sim

import (
	"errors"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// snapshotting returns options for three nodes with frequent snapshots.
func snapshotting() Options {
	o := Options{Nodes: 3}
	o.Engine.SnapshotEntries, o.Engine.TailEntries = 50, 10
	return o
}

// TestFsyncOfASnapshot checks that a node stops after a failed fsync of any file, without a retry,
// and that the others continue.
func TestFsyncOfASnapshot(t *testing.T) {
	for name, of := range map[string]func(vfs.Op) bool{
		"file": func(op vfs.Op) bool {
			return op.Kind == vfs.OpSync && strings.Contains(op.Path, ".snap")
		},
		"directory": func(op vfs.Op) bool {
			return op.Kind == vfs.OpSyncDir && strings.Contains(op.Path, "snap")
		},
	} {
		t.Run(name, func(t *testing.T) {
			staged(t, snapshotting(), 1, func(s *stage) {
				s.lead(1)
				failed := 0
				s.disk(1, func(op vfs.Op) error {
					if !of(op) {
						return nil
					}
					failed++
					return syscall.EIO
				})
				s.fill("x", 3000)
				s.until("the end of node 1", func() bool { return !s.w.Host(1).Up() })
				s.equal("syncs that failed", failed, 1)
				if err := s.fallen(1); !errors.Is(err, core.ErrSync) {
					s.Errorf("got %v, want ErrSync", err)
				}
				s.disk(1, nil)
				s.fill("y", 100)
			})
		})
	}
}

// TestNoRoomForSnapshots checks that a node without space for snapshots continues, and reports the
// failure in its status until a snapshot succeeds.
func TestNoRoomForSnapshots(t *testing.T) {
	for _, fault := range []error{syscall.ENOSPC, syscall.EDQUOT} {
		staged(t, snapshotting(), 1, func(s *stage) {
			s.disk(2, func(op vfs.Op) error {
				if op.Kind == vfs.OpSync && strings.Contains(op.Path, ".snap") {
					return fault
				}
				return nil
			})
			s.fill("x", 1000)
			s.run(5 * Second)
			f := s.w.Host(2).Status().SnapshotFailure
			if f == nil || f.Attempts < 2 || f.Since == 0 || !strings.Contains(f.Error, fault.Error()) {
				s.Fatalf("got %+v, want several attempts and %v", f, fault)
			}
			s.disk(2, nil)
			s.fill("y", 1000)
			s.run(5 * Second)
			if f := s.w.Host(2).Status().SnapshotFailure; f != nil {
				s.Errorf("got %+v although a snapshot was taken", f)
			}
		})
	}
}
