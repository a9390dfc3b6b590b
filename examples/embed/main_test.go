package main

import (
	"errors"
	"fmt"
	"os"
	"testing"

	"github.com/tidelock-raft/tidelock/core/raft"
)

func Example() {
	dir, err := os.MkdirTemp("", "embed")
	if err != nil {
		fmt.Println(err)
		return
	}
	defer os.RemoveAll(dir)
	if err := run(dir, os.Stdout); err != nil {
		fmt.Println(err)
	}
	// Output:
	// three nodes:      map[colour:red]
	// node 3 is back:   map[colour:blue shape:round]
	// all were stopped: map[colour:blue shape:round size:large]
	// its disk is lost: map[] votes: false
	// it has caught up: map[colour:blue shape:round size:large] votes: true
	// without node 1:   map[colour:blue shape:round size:small]
}

// Without Config.Disk, nodes 2 and 3 elect a leader here that lacks a committed entry.
func TestLostDiskLosesNoCommittedEntry(t *testing.T) {
	c := startCluster(t, t.TempDir())
	c.lossless = true
	c.replicas[1].raft.Campaign()
	must(t, c.set("colour", "red"))
	for _, r := range c.replicas {
		must(t, r.takeSnapshot())
	}
	c.crash(3)
	must(t, c.set("paid", "yes"))

	// Node 2 loses the entry, and gets only the snapshot before it. Then its log is not empty at
	// the next start, and only the ID shows that it has forgotten something.
	must(t, c.replaceDisk(2))
	must(t, c.await(func() bool { return c.replicas[2].state["colour"] == "red" }))
	c.crash(1, 2)
	must(t, c.start(2, 3))
	hasLeader := func() bool {
		return c.replicas[2].raft.Role() == raft.Leader || c.replicas[3].raft.Role() == raft.Leader
	}
	if err := c.await(hasLeader); !errors.Is(err, errTimeout) {
		t.Fatalf("an election without the only copy of an entry: got %v, want %v", err, errTimeout)
	}

	must(t, c.start(1))
	must(t, c.await(func() bool { return c.applied("paid", "yes") && c.replicas[2].hasVote(2) }))
}

// The directories in testdata are those that run left before logs had disk IDs.
func TestLogsWithoutDiskIDsOpen(t *testing.T) {
	dir := t.TempDir()
	must(t, os.CopyFS(dir, os.DirFS("testdata/noids")))
	c := startCluster(t, dir)
	must(t, c.await(func() bool { return c.applied("size", "large") && c.applied("colour", "blue") }))
	must(t, c.set("size", "small"))

	disk := c.replicas[3].storage.disk
	c.crash(1, 3)
	must(t, c.start(3))
	if got := c.replicas[3].storage.disk; got != disk || got == 0 {
		t.Errorf("the disk ID after a restart is %v, want %v and not zero", got, disk)
	}
	must(t, c.set("size", "tiny"))
}

func startCluster(t *testing.T, dir string) *cluster {
	t.Helper()
	c := newCluster(dir)
	t.Cleanup(func() {
		for id := range c.replicas {
			c.crash(id)
		}
	})
	must(t, c.start(1, 2, 3))
	return c
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
