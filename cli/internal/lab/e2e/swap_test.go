package e2e

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestStoresAreSwappedUnderLoad moves each node to a different store under load, and then kills all
// nodes.
func TestStoresAreSwappedUnderLoad(t *testing.T) {
	c := programs.Cluster(t, 3, "--script", tallyScript(t), "--store", "wal")
	c.Leader(t)
	y := newTally(t, c)
	stop := y.load(t, 4)
	for id, store := range map[int]string{1: "bbolt", 2: "pebble"} {
		y.more(t, 100)
		c.roll(t, c.nodes[id-1], "--store", store)
	}
	y.more(t, 100)
	stop()
	c.agree(t, y)
	for _, n := range c.Nodes() {
		n.Kill(t)
	}
	for _, n := range c.Nodes() {
		n.Restart(t)
	}
	y.add(t.Context(), t)
	c.agree(t, y)
}

// TestTransportIsSwappedUnderLoad changes the transport of a cluster from tcp to grpc at other
// ports, by the three steps of docs/operate/plugins.md, and back by one restart, while eight
// clients write. No write may fail or be lost.
func TestTransportIsSwappedUnderLoad(t *testing.T) {
	c := programs.Cluster(t, 3, "--script", tallyScript(t))
	c.Leader(t)
	y := newTally(t, c)
	y.patient(t)
	stop := y.load(t, 8)
	t.Cleanup(stop)
	grpc := make(map[core.NodeID]string)
	for i, port := range FreePorts(t, 3) {
		grpc[c.nodes[i].ID] = fmt.Sprintf("grpc://127.0.0.1:%d", port)
	}
	address := func(n *Node) Outcome {
		return c.Client(t, "cluster", "address", fmt.Sprint(n.ID), grpc[n.ID], "--timeout", "30s")
	}
	address(c.Node(2)).Want(t, exit.Failed, "node 2 runs transport tcp, but the address needs "+
		"grpc; start the node with --transport grpc first")
	for _, step := range []struct {
		what string
		do   func(n *Node)
	}{
		{"each node is started with both", func(n *Node) {
			c.roll(t, n, "--transport", "tcp,grpc", "--listen", n.Addr+","+grpc[n.ID])
		}},
		{"each node's address is changed", func(n *Node) {
			Eventually(t, "the address to change", func() bool { // the reply may be lost with a leader
				o := address(n)
				return o.Code == exit.OK || strings.Contains(o.Out+o.Err, "already has that address")
			})
		}},
		{"each node is started with grpc", func(n *Node) {
			c.roll(t, n, "--transport", "grpc", "--listen", grpc[n.ID])
		}},
		{"each node is started with tcp", func(n *Node) { c.roll(t, n, "--transport", "tcp") }},
	} {
		y.longest()
		for _, n := range c.Nodes() {
			y.more(t, 100)
			step.do(n)
		}
		for _, n := range c.Nodes() {
			c.follows(t, n)
		}
		t.Logf("%s: no write for %v at most", step.what, y.longest())
	}
	stop()
	c.agree(t, y)
	t.Logf("%d writes acknowledged, %d of unknown outcome", len(y.acked), len(y.unknown))
	if len(y.unknown) > 0 {
		t.Errorf("%d writes have failed", len(y.unknown))
	}
	c.Client(t, "cluster", "members").Want(t, exit.OK, "  "+strings.TrimPrefix(grpc[3], "grpc://"))
	Eventually(t, "nothing to be wrong", func() bool {
		return c.Client(t, "cluster", "why").Out == "3 voters, tolerates 1 failure\nnothing is wrong\n"
	})
}

// roll restarts a node with additional flags, and waits until it follows. A leader transfers
// leadership first.
func (c *Cluster) roll(t *testing.T, n *Node, flags ...string) {
	t.Helper()
	Eventually(t, "another to lead", func() bool { // the node may be elected again
		return c.Leader(t) != n.ID || c.Client(t, "cluster", "transfer").Code == exit.OK
	})
	if code := n.Stop(t); code != exit.OK {
		t.Fatalf("node %d ended with code %d", n.ID, code)
	}
	n.args = append(n.args, flags...)
	n.Restart(t)
	c.follows(t, n)
}

// patient sets a long timeout for the clients.
func (y *tally) patient(t *testing.T) {
	t.Helper()
	y.client = y.cluster.connect(t, client.Config{})
}

// longest returns the longest time without an acknowledgement since its last call.
func (y *tally) longest() time.Duration {
	y.mu.Lock()
	defer y.mu.Unlock()
	stall := y.stall
	y.stall = 0
	return stall.Round(time.Millisecond)
}

// more waits until n more numbers are acknowledged.
func (y *tally) more(t *testing.T, numbers int) {
	t.Helper()
	want := y.acknowledged() + numbers
	Eventually(t, "more numbers", func() bool { return y.acknowledged() >= want })
}

// follows waits until a node has caught up with the leader.
func (c *Cluster) follows(t *testing.T, n *Node) {
	t.Helper()
	before := c.State(t, c.Leader(t)).CommitIndex
	Eventually(t, "the node to follow", func() bool {
		return c.Status(t)[n.ID].AppliedIndex >= before
	})
}

// agree waits until all nodes have applied the same entries, and checks their state.
func (c *Cluster) agree(t *testing.T, y *tally) {
	t.Helper()
	c.Settled(t, len(c.nodes))
	for _, n := range c.Nodes() {
		y.check(t, n)
	}
}
