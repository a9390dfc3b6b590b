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
