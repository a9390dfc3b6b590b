package testcluster

import (
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestNodeHasTheMemoryOfItsCluster(t *testing.T) {
	c, err := New(Hosts(t.TempDir(), 1), client.Config{})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Admin.Close()
	c.GiB = GiBFor(1_000_001)
	n := c.Add("sh", func(Place) []string { return []string{"-c", `echo "$0" $(ulimit -d)`, "a b"} })
	if err := n.Start(); err != nil {
		t.Fatal(err)
	}
	n.process.Wait()
	got, err := os.ReadFile(n.Log())
	if want := "a b 2097152\n"; string(got) != want {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}
