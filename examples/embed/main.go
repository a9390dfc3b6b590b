package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func main() {
	dir, err := os.MkdirTemp("", "embed")
	if err == nil {
		defer os.RemoveAll(dir)
		err = run(dir, os.Stdout)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}

// cluster is three nodes with a directory each.
type cluster struct {
	network
	dir string
}

func newCluster(dir string) *cluster {
	return &cluster{dir: dir, network: network{
		replicas: map[core.NodeID]*replica{}, random: rand.New(rand.NewPCG(1, 1)),
	}}
}

// run shows what happens to the map while nodes crash and start again.
func run(dir string, w io.Writer) error {
	c := newCluster(dir)
	if err := c.start(1, 2, 3); err != nil {
		return err
	}
	if err := c.set("colour", "red"); err != nil {
		return err
	}
	fmt.Fprintln(w, "three nodes:     ", c.replicas[3].state)

	c.crash(3)
	if err := c.set("colour", "blue"); err != nil {
		return err
	}
	for _, r := range c.replicas {
		if err := r.takeSnapshot(); err != nil {
			return err
		}
	}
	// The log no longer has what node 3 missed, so the leader sends it a snapshot. The first
	// transfer fails.
	c.failures = 1
	if err := c.start(3); err != nil {
		return err
	}
	if err := c.set("shape", "round"); err != nil {
		return err
	}
	fmt.Fprintln(w, "node 3 is back:  ", c.replicas[3].state)

	c.crash(1, 2, 3)
	if err := c.start(1, 2, 3); err != nil {
		return err
	}
	if err := c.set("size", "large"); err != nil {
		return err
	}
	fmt.Fprintln(w, "all were stopped:", c.replicas[3].state)
	return c.showLostDisk(w)
}

// showLostDisk shows how node 3 gets its vote back after it has lost its disk.
func (c *cluster) showLostDisk(w io.Writer) error {
	if err := c.replaceDisk(3); err != nil {
		return err
	}
	r := c.replicas[3]
	fmt.Fprintln(w, "its disk is lost:", r.state, "votes:", r.hasVote(3))
	// The leader sends the log, removes the old disk from the membership, and records the new one.
	if err := c.await(func() bool { return r.hasVote(3) }); err != nil {
		return err
	}
	fmt.Fprintln(w, "it has caught up:", r.state, "votes:", r.hasVote(3))

	c.crash(1) // now every quorum needs the new disk
	if err := c.set("size", "small"); err != nil {
		return err
	}
	fmt.Fprintln(w, "without node 1:  ", r.state)
	c.crash(2, 3)
	return nil
}

// replaceDisk restarts a node on an empty directory.
func (c *cluster) replaceDisk(id core.NodeID) error {
	dir := c.replicas[id].storage.dir
	c.crash(id)
	if err := os.RemoveAll(dir); err != nil {
		return err
	}
	return c.start(id)
}

// maxTicks limits the wait of await.
const maxTicks = 1000

var errTimeout = errors.New("embed: the cluster makes no progress")

// await lets time pass until a condition holds, or returns errTimeout.
func (c *cluster) await(isDone func() bool) error {
	for range maxTicks {
		if isDone() {
			return nil
		}
		if err := c.tick(); err != nil {
			return err
		}
	}
	return errTimeout
}

func (c *cluster) crash(ids ...core.NodeID) {
	for _, id := range ids {
		c.replicas[id].crash()
		delete(c.replicas, id)
	}
}

// start starts nodes from their directories.
func (c *cluster) start(ids ...core.NodeID) error {
	members := core.Membership{Members: []core.Member{
		{ID: 1, Role: core.Voter}, {ID: 2, Role: core.Voter}, {ID: 3, Role: core.Voter},
	}}
	for _, id := range ids {
		dir := filepath.Join(c.dir, fmt.Sprint(id))
		if err := os.MkdirAll(dir, 0o700); err != nil {
			return err
		}
		r, err := start(id, dir, members)
		if err != nil {
			return fmt.Errorf("start node %d: %w", id, err)
		}
		c.replicas[id] = r
	}
	return nil
}

// set replicates a command. A proposal can be lost with its leader, so it is repeated until all
// nodes have applied it. That is safe here because setting a value twice has no further effect;
// package core/session does it for any command.
func (c *cluster) set(key, value string) error {
	command, err := json.Marshal([2]string{key, value})
	if err != nil {
		return err
	}
	for ticks := 0; !c.applied(key, value); ticks++ {
		for _, r := range c.replicas {
			if ticks%50 == 0 && r.raft.Role() == raft.Leader {
				_ = r.raft.Propose([]core.Entry{{Kind: core.EntryCommand, Data: command}}) // or later
			}
		}
		if err := c.tick(); err != nil {
			return err
		}
	}
	return nil
}

// applied reports whether all nodes that are up have the value.
func (c *cluster) applied(key, value string) bool {
	for _, r := range c.replicas {
		if r.state[key] != value {
			return false
		}
	}
	return true
}
