package wal

import (
	"flag"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/internal/starttest"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestFailedSyncOfAStart kills the process between each write and its sync, and makes the sync of
// that file fail in the next start. The start after that must not build on the write.
func TestFailedSyncOfAStart(t *testing.T) {
	s, refused := newSaga(t), 0
	s.everyMoment(t, func(killed vfs.Op, m *vfs.Memory, acked int) {
		if killed.Kind != vfs.OpSync {
			return
		}
		m = m.Fork(1).Kill()
		_, err := Open(vfs.NewFaulty(m, func(op vfs.Op) error {
			if op.Kind != vfs.OpSync || op.Path != killed.Path {
				return nil
			}
			must(t, m.FailSync(op.Path))
			return syscall.EIO
		}), testDir, s.config())
		if err != nil {
			wantErr(t, "the second start", err, syscall.EIO)
			refused++
		}
		if err := s.survives(t, m.Kill(), acked); err != nil {
			t.Fatalf("killed before %v: %v", killed, err)
		}
	})
	if refused < len(s.batches) {
		t.Errorf("only %d starts have failed", refused)
	}
}

var stride = flag.Int("stride", 29, "TestPairsOfFaults tries one of so many pairs")

func TestPairsOfFaults(t *testing.T) {
	var salt uint64
	open := func(fs vfs.FS) (core.Store, error) {
		c := small()
		salt++
		c.Salt = salt
		return Open(fs, testDir, c)
	}
	tried, err := starttest.Subject{Open: open, Batches: 5, Stride: *stride}.Pairs()
	must(t, err)
	t.Logf("%d pairs", tried)
}
