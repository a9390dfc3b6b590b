package e2e

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
)

// TestDirectoryMovesToAnotherFileSystem with mv, for each store, after a stop and after a kill. The
// files get new inodes, a new device and new times. The node must keep its vote.
func TestDirectoryMovesToAnotherFileSystem(t *testing.T) {
	c := programs.Cluster(t, 3, "--snapshot-entries", "5", "--store.wal.segment", "64KiB")
	other := otherFileSystem(t, c.Dir)
	Eventually(t, "machines to be possible", func() bool { return c.State(t, c.Leader(t)).Placed })
	c.says(t, "machine create shop --script kv", exit.OK, "")
	writes := 0
	write := func() {
		writes++
		c.says(t, "call incr n", exit.OK, fmt.Sprint(writes))
		c.says(t, "call incr n --on-machine shop", exit.OK, fmt.Sprint(writes))
	}
	for i, store := range []string{"wal", "bbolt", "pebble"} {
		n := c.Nodes()[i]
		n.Stop(t)
		n.Restart(t, "--store", store)
		before, err := nodedir.ReadIdentity(vfs.OS(), n.Dir)
		from, to := n.Dir, filepath.Join(other, store)
		for _, isKilled := range []bool{false, true} {
			write()
			c.awaitAnswer(t, n, "get n --on-machine shop", writes)
			if isKilled {
				n.Kill(t)
			} else {
				n.Stop(t)
			}
			move(t, from, to)
			write()
			n.Restart(t, "--store", store, "--data", to)
			c.awaitAnswer(t, n, "get n", writes)
			c.awaitAnswer(t, n, "get n --on-machine shop", writes)
			from, to = to, from
		}
		after, afterErr := nodedir.ReadIdentity(vfs.OS(), n.Dir)
		if err := errors.Join(err, afterErr); err != nil || after.Disk != before.Disk {
			t.Errorf("%s: got the disk %v, %v, want %v", store, after.Disk, err, before.Disk)
		}
		Eventually(t, "all replicas to vote", func() bool {
			o := c.Client(t, "cluster", "why")
			return o.Code == exit.OK && strings.Contains(o.Out, "the weakest tolerates 1 failure")
		})
	}
}

// move moves a directory, and gives its files new times.
func move(t *testing.T, from, to string) {
	t.Helper()
	for _, line := range [][]string{{"mv", from, to}, {"find", to, "-exec", "touch", "{}", "+"}} {
		if out, err := exec.Command(line[0], line[1:]...).CombinedOutput(); err != nil {
			t.Fatalf("%q: %v: %s", line, err, out)
		}
	}
}

// otherFileSystem returns a temporary directory on another device than dir.
func otherFileSystem(t *testing.T, dir string) string {
	t.Helper()
	device := func(path string) any {
		var stat syscall.Stat_t
		if err := syscall.Stat(path, &stat); err != nil {
			t.Fatal(err)
		}
		return stat.Dev
	}
	parent := "/dev/shm"
	if device(parent) == device(dir) {
		parent = "/var/tmp"
	}
	other, err := os.MkdirTemp(parent, "tidelock-moved-")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = os.RemoveAll(other) })
	if device(other) == device(dir) {
		t.Fatalf("%s and %s are on one file system", other, dir)
	}
	return other
}
