package e2e

import (
	"encoding/json"
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// Join adds a node, and starts it with the command that `cluster add` prints, with other ports and
// another directory. words are additional arguments of `cluster add`, such as --learner.
func (c *Cluster) Join(t *testing.T, words ...string) *Node {
	t.Helper()
	ports := FreePorts(t, 2)
	id := core.NodeID(len(c.nodes) + 1)
	n := &Node{cluster: c, Place: testcluster.Place{
		ID: id, Dir: filepath.Join(c.Dir, fmt.Sprintf("node%d", id)),
		Addr: fmt.Sprintf("127.0.0.1:%d", ports[0]), API: fmt.Sprintf("127.0.0.1:%d", ports[1]),
	}}
	words = append([]string{"cluster", "add", fmt.Sprint(id), n.Addr, "--output", "json"}, words...)
	var o Outcome
	Eventually(t, "the end of the previous change", func() bool {
		o = c.Client(t, words...)
		return !strings.Contains(o.Out, `"error":"pending"`)
	})
	o.Want(t, exit.OK, `"start":"tidelock node --id `+fmt.Sprint(id))
	var added struct{ Start string }
	if err := json.Unmarshal([]byte(o.Out), &added); err != nil || added.Start == "" {
		t.Fatal("the node was not added")
	}
	n.args = append(strings.Fields(added.Start)[2:], "--data", n.Dir, "--api-listen", n.API)
	c.nodes = append(c.nodes, n)
	n.Restart(t)
	return n
}

// Await waits until the leader reports a node in this role; an empty role means not a member.
func (c *Cluster) Await(t *testing.T, id core.NodeID, role string) {
	t.Helper()
	Eventually(t, fmt.Sprintf("node %d as %q", id, role), func() bool {
		for _, g := range c.Status(t) {
			if g.Role != "leader" {
				continue
			}
			found, settled := "", true
			for _, m := range g.Members {
				settled = settled && !m.Outgoing
				if m.ID == id {
					found = m.Role
				}
			}
			return found == role && settled
		}
		return false
	})
}

// transfer transfers leadership to a node. It repeats the command if the node does not take over in
// time.
func (c *Cluster) transfer(t *testing.T, id core.NodeID) {
	t.Helper()
	Eventually(t, fmt.Sprintf("node %d to lead", id), func() bool {
		o := c.Client(t, "cluster", "transfer", fmt.Sprint(id))
		if !strings.Contains(o.Out, `"error":"no_takeover"`) {
			o.Want(t, exit.OK, fmt.Sprintf("OK leader=%d ", id))
		}
		return o.Code == exit.OK
	})
}

// TestThreeToFiveToThree changes the membership of a cluster under load: two nodes join, one of
// them becomes the leader, one node fails and is replaced, two are removed, including the leader,
// and a leader changes its address. No write may be lost or applied twice, and the start commands
// of all nodes remain valid.
func TestThreeToFiveToThree(t *testing.T) {
	c := programs.Cluster(t, 3, "--script", tallyScript(t), "--heartbeat", "50ms",
		"--election", "1s", "--snapshot-entries", "2000", "--store.wal.segment", "1MiB")
	c.Leader(t)
	y := newTally(t, c)
	stop := y.load(t, 8)
	t.Cleanup(stop)
	progress := func(what string) {
		before := y.acknowledged()
		Eventually(t, "writes after "+what, func() bool { return y.acknowledged() > before+50 })
	}
	progress("the start")
	for range 2 {
		c.Await(t, c.Join(t).ID, "voter")
	}
	progress("two nodes have joined")
	c.transfer(t, 4)
	progress("a transfer")
	c.Client(t, "cluster", "add", "4", "127.0.0.1:1").Want(t, exit.Failed, "already a member")
	c.Node(3).Kill(t)
	Eventually(t, "removal of the dead node", func() bool {
		return c.Client(t, "cluster", "remove", "3").Code == exit.OK
	})
	c.Await(t, 3, "")
	c.Await(t, c.Join(t).ID, "voter")
	progress("a dead node was replaced")
	Eventually(t, "a plan while all answer", func() bool {
		return strings.Contains(c.Client(t, "cluster", "remove", "1", "4", "--plan").Out,
			"before  5 voters, tolerates 2 failures\nafter   3 voters, tolerates 1 failure\n")
	})
	c.Client(t, "cluster", "remove", "1", "4", "--timeout", "20s").Want(t, exit.OK, "\n3 voters")
	for _, id := range []core.NodeID{1, 4} {
		c.Node(id).WaitFor(t, "this node was removed")
		c.Await(t, id, "")
	}
	progress("two nodes were removed")
	c.Client(t, "cluster", "add", "4", "127.0.0.1:1").Want(t, exit.Failed, "never used again")
	for _, id := range []core.NodeID{1, 4} {
		if code := c.Node(id).Stop(t); code != exit.OK {
			t.Errorf("removed node %d ended with code %d", id, code)
		}
	}
	progress("the removed nodes were stopped")
	c.transfer(t, 2)
	address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	if code := c.Node(2).Stop(t); code != exit.OK {
		t.Errorf("node 2 ended with code %d", code)
	}
	c.Node(2).WaitFor(t, "leadership handed over")
	c.Node(2).args = append(c.Node(2).args, "--listen", address)
	c.Node(2).Restart(t)
	c.Client(t, "cluster", "address", "2", address).Want(t, exit.OK, address)
	progress("a leader has moved")
	stop()
	for _, id := range []core.NodeID{2, 5, 6} {
		c.Node(id).Kill(t)
		c.Node(id).Restart(t)
	}
	y.add(t.Context(), t)
	c.Settled(t, 3)
	for _, id := range []core.NodeID{2, 5, 6} {
		y.check(t, c.Node(id))
	}
	t.Logf("%d writes acknowledged, %d of unknown outcome", len(y.acked), len(y.unknown))
}
