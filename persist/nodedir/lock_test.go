package nodedir

import (
	"errors"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/persist/vfs"
)

func TestLockWaitsForAProcessThatIsExiting(t *testing.T) {
	dir := t.TempDir()
	synctest.Test(t, func(t *testing.T) {
		held, err := Lock(vfs.OS(), dir)
		if err != nil {
			t.Fatal(err)
		}
		time.AfterFunc(100*time.Millisecond, func() { held.Close() })
		next, err := Lock(vfs.OS(), dir)
		if err != nil {
			t.Fatal(err)
		}
		defer next.Close()
		if _, err := Lock(vfs.OS(), dir); !errors.Is(err, vfs.ErrLocked) {
			t.Errorf("got %v, want %v", err, vfs.ErrLocked)
		}
	})
}

// TestWhatAStartReadsIsDurable makes each operation fail while a file is replaced. The file that
// the next holder of the lock reads must survive a power cut.
func TestWhatAStartReadsIsDurable(t *testing.T) {
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for at, done := uint64(1), false; !done; at++ {
		m := vfs.NewMemory(1)
		check(NewIdentity(1, "old", "wal").Write(m, "."))
		done = NewIdentity(1, "new", "wal").Write(vfs.NewFaulty(m, func(op vfs.Op) error {
			if op.Number != at {
				return nil
			}
			if op.Kind == vfs.OpSync || op.Kind == vfs.OpSyncDir {
				check(m.FailSync(op.Path))
			}
			return syscall.EIO
		}), ".") == nil
		_, err := Lock(m, ".")
		check(err)
		read, err := ReadIdentity(m, ".")
		check(err)
		if kept, err := ReadIdentity(m.CrashWith(vfs.Cut{}), "."); err != nil || kept != read {
			t.Errorf("operation %d fails: got %q, %v, want %q", at, kept.Cluster, err, read.Cluster)
		}
	}
}
