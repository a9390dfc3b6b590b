package pebble

import (
	"errors"
	"flag"
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/starttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

var stride = flag.Int("stride", 1009, "TestPairsOfFaults tries one of so many pairs")

func TestPairsOfFaults(t *testing.T) {
	open := func(fs vfs.FS) (core.Store, error) { return Open(fs, "pebble", small()) }
	tried, err := starttest.Subject{Open: open, Batches: 2, Stride: *stride}.Pairs()
	if err != nil {
		t.Fatal(err)
	}
	t.Logf("%d pairs", tried)
}

// beforeDirSyncs opens and closes a store, and returns copies of the disk before each sync of the
// directory.
func beforeDirSyncs(t *testing.T, m *vfs.Memory) (disks []*vfs.Memory) {
	t.Helper()
	s, err := Open(vfs.NewFaulty(m, func(op vfs.Op) error {
		if op.Kind == vfs.OpSyncDir {
			disks = append(disks, m.Fork(1))
		}
		return nil
	}), "pebble", small())
	if err == nil {
		err = s.Close()
	}
	if err != nil {
		t.Fatal(err)
	}
	return disks
}

// losesAnyChange cuts the power once for each unsynced change, which alone is lost. The store must
// open, and have group 1.
func losesAnyChange(m *vfs.Memory) error {
	for lost, changes := 0, 1; lost < changes; lost++ {
		s, err := Open(m.Fork(1).CrashWith(vfs.Cut{Only: func(n int) bool {
			changes = max(changes, n+1)
			return n != lost
		}}), "pebble", small())
		if err == nil {
			_, err = s.State(1)
			err = errors.Join(err, s.Close())
		}
		if err != nil {
			return fmt.Errorf("without change %d: %w", lost, err)
		}
	}
	return nil
}

// TestStartOrdersItsNames kills one start and cuts the power in the next, both before a sync of the
// directory.
func TestStartOrdersItsNames(t *testing.T) {
	m := vfs.NewMemory(1)
	s, err := Open(m, "pebble", small())
	if err != nil {
		t.Fatal(err)
	}
	meta := &core.SnapshotMeta{Membership: core.Membership{
		Members: []core.Member{{ID: 1, Role: core.Voter}}}}
	if err := errors.Join(s.Write([]core.Update{{Group: 1, Install: meta}}), s.Close()); err != nil {
		t.Fatal(err)
	}
	for i, killed := range beforeDirSyncs(t, m) {
		for j, cut := range beforeDirSyncs(t, killed) {
			if err := losesAnyChange(cut); err != nil {
				t.Fatalf("kill before sync %d, power cut before sync %d: %v", i, j, err)
			}
		}
	}
}
