package nodedir

import (
	"errors"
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
