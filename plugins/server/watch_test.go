package server

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestNodeEndsWhenItsDirectoryIsRemoved, or when only its log is.
func TestNodeEndsWhenItsDirectoryIsRemoved(t *testing.T) {
	for _, gone := range []string{"", "wal"} {
		parent := t.TempDir()
		dir := filepath.Join(parent, "d")
		n := runForTest(t, Config{ID: 1, Dir: dir})
		n.do(t, core.RequestCommand, "put", "x", "1") // after which the node has saved its history
		// A rename succeeds at once; os.RemoveAll fails if the node adds a file meanwhile.
		if err := os.Rename(filepath.Join(dir, gone), filepath.Join(parent, "gone")); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-n.ended:
			if !errors.Is(err, core.ErrCorrupt) {
				t.Errorf("without %q: got %v", gone, err)
			}
		case <-time.After(patience):
			t.Errorf("without %q the node goes on", gone)
		}
		n.stop()
	}
}

// vanishing is the host's file system, but the data directory is moved away during a write: after
// the file has got its name, and before the directory is synced.
type vanishing struct {
	vfs.FS
	dir     string
	pattern string // of the file, relative to dir
	isArmed atomic.Bool
}

func (v *vanishing) Space(dir string) (free, size uint64) { return vfs.SpaceOf(v.FS, dir) }

func (v *vanishing) Rename(from, to string) error {
	if err := v.FS.Rename(from, to); err != nil {
		return err
	}
	if must(filepath.Match(filepath.Join(v.dir, v.pattern), to)) && v.isArmed.Swap(false) {
		return os.Rename(v.dir, v.dir+".gone")
	}
	return nil
}

// TestRemovalDuringAWriteIsReportedAsSuch, whichever write fails first.
func TestRemovalDuringAWriteIsReportedAsSuch(t *testing.T) {
	snapshots := filepath.Join(nodedir.Snapshots(""), "*")
	for _, pattern := range []string{nodedir.DigestsName, nodedir.RunsName, snapshots} {
		disk := &vanishing{FS: vfs.OS(), dir: filepath.Join(t.TempDir(), "d"), pattern: pattern}
		c := Config{ID: 1, Dir: disk.dir, StoreFS: disk}
		if pattern == snapshots {
			c.SnapshotEntries = 10
		}
		c.Listen, c.APIListen = "127.0.0.1:0", "127.0.0.1:0"
		c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
		n := must(Start(t.Context(), c))
		disk.isArmed.Store(true)
		ctx, cancel := context.WithTimeout(t.Context(), patience)
		var err error
		for err == nil {
			_, err = n.Call(ctx, "incr", "n", 1)
		}
		select {
		case <-n.Done():
		case <-ctx.Done():
			t.Errorf("%s: the node goes on; the last call has failed with %v", pattern, err)
		}
		cancel()
		err = n.Close()
		if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), "was removed") {
			t.Errorf("%s: got %v, want that the directory was removed", pattern, err)
		}
	}
}

// TestNodeEndsWhenAFileOfItsLogIsRemoved, because it would acknowledge writes to a file that no
// start finds.
func TestNodeEndsWhenAFileOfItsLogIsRemoved(t *testing.T) {
	for store, pattern := range map[string]string{"pebble": "*.log"} {
		c := Config{ID: 1, Dir: t.TempDir(), Store: Plugin{Name: store}}
		n := runForTest(t, c)
		n.do(t, core.RequestCommand, "put", "x", "1")
		path := must(filepath.Glob(filepath.Join(c.Dir, store, pattern)))[0]
		if err := os.Remove(path); err != nil {
			t.Fatal(err)
		}
		select {
		case err := <-n.ended:
			if !errors.Is(err, core.ErrCorrupt) || !strings.Contains(err.Error(), path) {
				t.Errorf("without %s: got %v", path, err)
			}
		case <-time.After(patience):
			t.Errorf("without %s the node goes on", path)
		}
		n.stop()
	}
}

// TestRemovedFilesAreReplaced if the node has their content, so that it starts again.
func TestRemovedFilesAreReplaced(t *testing.T) {
	c := Config{ID: 1, Dir: t.TempDir(), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0"}
	c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
	n := must(Start(t.Context(), c))
	defer n.Close()
	must(n.Call(t.Context(), "incr", "n", 1))
	segment := must(filepath.Glob(filepath.Join(c.Dir, "wal", "*1.wal")))[0]
	err := errors.Join(os.Remove(segment), os.Remove(filepath.Join(c.Dir, nodedir.IdentityName)))
	if err != nil {
		t.Fatal(err)
	}
	for deadline := time.After(patience); n.Status().Files.Repaired == 0; {
		select {
		case <-deadline:
			t.Fatal("nothing was repaired")
		case <-n.Done():
			t.Fatal(n.Close())
		case <-time.After(10 * time.Millisecond):
		}
	}
	must(n.Call(t.Context(), "incr", "n", 1))
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = must(Start(t.Context(), c))
	defer n.Close()
	if got, err := n.Query(t.Context(), "get", "n"); got != int64(2) {
		t.Errorf("got %v, %v, want 2", got, err)
	}
}

// TestRemovedSnapshotIsReplaced while the state is still in memory, so that the node starts again.
func TestRemovedSnapshotIsReplaced(t *testing.T) {
	c := Config{ID: 1, Dir: t.TempDir(), SnapshotEntries: 1000}
	c.Listen, c.APIListen = "127.0.0.1:0", "127.0.0.1:0"
	c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
	n := must(Start(t.Context(), c))
	defer n.Close()
	snapshot := func() core.Index { return n.Status().Groups[0].SnapshotIndex }
	count := int64(0)
	for ; snapshot() == 0; count++ {
		must(n.Call(t.Context(), "incr", "n", 1))
	}
	old := snapshot()
	if err := os.Rename(nodedir.Snapshots(c.Dir), filepath.Join(t.TempDir(), "gone")); err != nil {
		t.Fatal(err)
	}
	for deadline := time.After(patience); snapshot() == old; {
		select {
		case <-deadline:
			t.Fatal("no new snapshot was taken")
		case <-time.After(10 * time.Millisecond):
		}
	}
	if err := n.Close(); err != nil {
		t.Fatal(err)
	}
	n = must(Start(t.Context(), c))
	defer n.Close()
	if got, err := n.Query(t.Context(), "get", "n"); got != count {
		t.Errorf("got %v, %v, want %d", got, err, count)
	}
}

// TestLogThatIsGoneIsMissed at the next start, whichever store keeps it, and nothing is made in its
// place.
func TestLogThatIsGoneIsMissed(t *testing.T) {
	for _, store := range []string{"wal", "bbolt", "pebble"} {
		c := Config{ID: 1, Dir: t.TempDir(), Store: Plugin{Name: store}}
		n := runForTest(t, c)
		n.do(t, core.RequestCommand, "put", "x", "1")
		n.close(t)
		if err := os.RemoveAll(filepath.Join(c.Dir, store)); err != nil {
			t.Fatal(err)
		}
		if err := Run(t.Context(), c); !errors.Is(err, core.ErrCorrupt) {
			t.Errorf("%s: got %v", store, err)
		}
		if _, err := os.Stat(filepath.Join(c.Dir, store)); !errors.Is(err, os.ErrNotExist) {
			t.Errorf("%s: a log was made: %v", store, err)
		}
	}
}
