package snapfile

import (
	"slices"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// saveUntil opens the directory and saves a snapshot. Operation number at fails, a sync as on
// Linux, and the process is killed there. It reports whether that has happened.
func saveUntil(m *vfs.Memory, at uint64) (killed bool) {
	d, err := Open(vfs.NewFaulty(m, func(op vfs.Op) error {
		if op.Number < at {
			return nil
		}
		if op.Number == at && (op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir) {
			_ = m.FailSync(op.Path) // the path exists
		}
		return syscall.EIO
	}), "snap")
	if err == nil {
		_, err = save(d, 1, position(3))
	}
	return err != nil
}

// TestPairsOfFaults ends two processes in a row at each operation. The bodies that a third one
// lists must survive a power cut.
func TestPairsOfFaults(t *testing.T) {
	for first, more := uint64(1), true; more; first++ {
		for second, again := uint64(1), true; again; second++ {
			m := vfs.NewMemory(1)
			more, again = saveUntil(m, first), saveUntil(m, second)
			listed, err := whole(m, 1)
			kept, after := whole(m.CrashWith(vfs.Cut{}), 1)
			if err != nil || after != nil || !slices.Equal(kept, listed) {
				t.Fatalf("operations %d and %d fail: got %v, %v after a power cut, and %v, %v before",
					first, second, kept, after, listed, err)
			}
		}
	}
}
