package e2e

import (
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// storeCluster starts three nodes with a store, and makes them take snapshots often.
func storeCluster(t *testing.T, store string) *Cluster {
	t.Helper()
	c := programs.Cluster(t, 3, "--store", store, "--snapshot-entries", "300")
	c.Leader(t)
	return c
}

// TestEveryStoreSurvivesKills kills the leader and then all nodes, with each store.
func TestEveryStoreSurvivesKills(t *testing.T) {
	for _, store := range []string{"bbolt", "pebble"} {
		t.Run(store, func(t *testing.T) {
			c := storeCluster(t, store)
			c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")
			first := c.Leader(t)
			c.Node(first).Kill(t)
			c.Leader(t)
			c.Client(t, "put", "y", "2").Want(t, exit.OK, "OK leader=")
			c.Client(t, "get", "x").Want(t, exit.OK, "1\n")
			c.Node(first).Restart(t)
			c.Settled(t, 3)
			for _, n := range c.Nodes() {
				n.Kill(t)
			}
			for _, n := range c.Nodes() {
				n.Restart(t)
			}
			c.Leader(t)
			c.ClientWithInput(t, "get x\nget y\n", "batch", "-").Want(t, exit.OK, "1\n2\n")
			for _, n := range c.Nodes() {
				if code := n.Stop(t); code != exit.OK {
					t.Errorf("node %d ended with code %d", n.ID, code)
				}
			}
		})
	}
}

// TestMigrateStoreNodeByNode moves the nodes of a cluster from wal to pebble, one at a time while
// the others serve, and one of them on to bbolt in another directory.
func TestMigrateStoreNodeByNode(t *testing.T) {
	c := storeCluster(t, "wal")
	c.Client(t, "put", "x", "1").Want(t, exit.OK, "OK leader=")
	one := c.Node(1)
	wal, pebble := "wal:"+one.Dir, "pebble:"+one.Dir
	tool := func(words ...string) *Process {
		return programs.Start(t, c.Dir, "tidelock", append([]string{"migrate-store"}, words...)...)
	}
	check(t, tool("--from", wal, "--to", pebble), exit.Usage, "stop the node first")
	for _, n := range c.Nodes() {
		n.Stop(t)
		move := []string{"--from", "wal:" + n.Dir, "--to", "pebble:" + n.Dir}
		before := contents(t, filepath.Join(n.Dir, "wal"))
		check(t, tool(append(move, "--check")...), exit.OK, "OK groups: 1, ")
		check(t, tool(move...), exit.OK, "moved from wal:")
		check(t, tool(append(move, "--check")...), exit.OK, "OK groups: 1, ")
		if after := contents(t, filepath.Join(n.Dir, "wal")); after != before {
			t.Error("the log that was moved has changed")
		}
		check(t, n.Launch(t), exit.Usage, "To start as before, set --store to pebble")
		n.Restart(t, "--store", "pebble")
		c.Leader(t)
		c.Client(t, "put", "y", "2").Want(t, exit.OK, "OK leader=")
	}
	c.Settled(t, 3)
	one.Stop(t)
	check(t, tool("--from", pebble, "--to", wal), exit.Usage, "is not empty")
	moved := filepath.Join(c.Dir, "elsewhere")
	check(t, tool("--from", pebble, "--to", "bbolt:"+moved), exit.OK, "--data "+moved)
	check(t, one.Launch(t), exit.Usage, "migrate-store --from bbolt:"+moved+" --to "+pebble)
	check(t, tool("--from", "bbolt:"+moved, "--to", pebble), exit.OK, "--data "+one.Dir)
	one.Restart(t, "--store", "pebble")
	one.Stop(t)
	check(t, tool("--from", pebble, "--to", "bbolt:"+moved), exit.Usage, "is out of date")
	moved += "-again"
	check(t, tool("--from", pebble, "--to", "bbolt:"+moved), exit.OK, "--data "+moved)
	one.Restart(t, "--store", "bbolt", "--data", moved)
	c.Client(t, "put", "z", "3").Want(t, exit.OK, "OK leader=")
	c.Settled(t, 3)
	c.Client(t, "get", "x", "--read", "stale", "--target", "1").Want(t, exit.OK, "1\n")
}

// contents returns the names and contents of all files below a directory.
func contents(t *testing.T, dir string) string {
	t.Helper()
	var all strings.Builder
	if err := filepath.WalkDir(dir, func(path string, e fs.DirEntry, err error) error {
		if err != nil || !e.Type().IsRegular() {
			return err
		}
		content, err := os.ReadFile(path)
		all.WriteString(path)
		all.Write(content)
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return all.String()
}
