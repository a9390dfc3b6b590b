package e2e

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

// Cluster is a cluster of processes. Node N has its data in node<N> below Dir.
type Cluster struct {
	Dir          string
	programs     *Programs
	nodes        []*Node
	bootstrapped bool // every running node has applied an entry
}

// Node is a node of a Cluster, running or not.
type Node struct {
	*Process
	testcluster.Place
	cluster *Cluster
	args    []string
}

// Cluster starts n nodes on free ports, with additional flags for all.
func (p *Programs) Cluster(t *testing.T, n int, flags ...string) *Cluster {
	t.Helper()
	c := p.newCluster(t, n)
	for _, node := range c.nodes {
		node.args = append(node.flags(), flags...)
		node.Restart(t)
	}
	return c
}

// newCluster returns a cluster of n nodes on free ports that are not started.
func (p *Programs) newCluster(t *testing.T, n int) *Cluster {
	t.Helper()
	c := &Cluster{Dir: t.TempDir(), programs: p}
	places, err := testcluster.Ports(c.Dir, n)
	if err != nil {
		t.Fatal(err)
	}
	for _, place := range places {
		c.nodes = append(c.nodes, &Node{Place: place, cluster: c})
	}
	return c
}

// places returns the addresses and directories of all nodes.
func (c *Cluster) places() []testcluster.Place {
	places := make([]testcluster.Place, len(c.nodes))
	for i, n := range c.nodes {
		places[i] = n.Place
	}
	return places
}

// flags returns the flags that make the node part of its cluster.
func (n *Node) flags() []string { return n.Flags("--peers", n.cluster.places()) }

// Restart starts a node that has ended, with its flags and additional ones, and waits until it
// serves clients. If its port is in use, as the local port of a connection, Restart tries again.
func (n *Node) Restart(t *testing.T, flags ...string) {
	t.Helper()
	n.Process = n.Launch(t, flags...)
	Eventually(t, fmt.Sprintf("node %d to run", n.ID), func() bool {
		select {
		case <-n.process.Ended():
			if !strings.Contains(n.Output(), "address already in use") {
				t.Fatalf("node %d has ended with code %d", n.ID, n.Wait(t))
			}
			n.Process = n.Launch(t, flags...)
		default:
		}
		return strings.Contains(n.Output(), "node is running")
	})
}

// Launch is Restart without waiting, for nodes that are expected to fail.
func (n *Node) Launch(t *testing.T, flags ...string) *Process {
	t.Helper()
	return n.cluster.programs.Start(t, n.cluster.Dir, "raft-node", append(n.args, flags...)...)
}

// Node returns the node with this id.
func (c *Cluster) Node(id core.NodeID) *Node { return c.nodes[id-1] }

// Nodes returns all nodes.
func (c *Cluster) Nodes() []*Node { return c.nodes }

// Endpoints returns the value of --endpoints for clients.
func (c *Cluster) Endpoints() string { return testcluster.Endpoints(c.places()) }

// Outcome is the result of a command of a client.
type Outcome struct {
	Code     exit.Code
	Out, Err string
	line     string
}

// Client runs raft-client with the endpoints of the cluster.
func (c *Cluster) Client(t *testing.T, words ...string) Outcome {
	t.Helper()
	return c.ClientWithInput(t, "", words...)
}

// ClientWithInput is Client with text on standard input.
func (c *Cluster) ClientWithInput(t *testing.T, input string, words ...string) Outcome {
	t.Helper()
	end := slices.Index(append(slices.Clip(words), "--"), "--") // of the flags
	command := patient(exec.CommandContext(t.Context(), filepath.Join(c.programs.dir, "raft-client"),
		slices.Concat(words[:end], []string{"--endpoints", c.Endpoints()}, words[end:])...))
	var out, text bytes.Buffer
	command.Stdin, command.Stdout, command.Stderr = strings.NewReader(input), &out, &text
	var failed *exec.ExitError
	if err := command.Run(); err != nil && !errors.As(err, &failed) {
		t.Fatal(err)
	}
	return Outcome{
		exit.Code(command.ProcessState.ExitCode()), out.String(), text.String(),
		strings.Join(words, " "),
	}
}

// Want checks the exit code and a part of the output.
func (o Outcome) Want(t *testing.T, code exit.Code, contains string) {
	t.Helper()
	if o.Code != code || !strings.Contains(o.Out+o.Err, contains) {
		t.Errorf("%s: got code %d, %s%s\nwant code %d, %s", o.line, o.Code, o.Out, o.Err, code, contains)
	}
}

// Status returns the status of every node that answers, by its id.
func (c *Cluster) Status(t *testing.T) testcluster.View {
	t.Helper()
	var rows []struct{ Status *core.NodeStatus }
	o := c.Client(t, "status", "--output", "json", "--timeout", "1s")
	if err := json.Unmarshal([]byte(o.Out), &rows); err != nil {
		t.Fatalf("status: %v: %s%s", err, o.Out, o.Err)
	}
	found := testcluster.View{}
	for _, row := range rows {
		if row.Status != nil {
			found.Add(*row.Status)
		}
	}
	return found
}

// State waits until a node answers, and returns the status of its group.
func (c *Cluster) State(t *testing.T, id core.NodeID) (g core.GroupStatus) {
	t.Helper()
	Eventually(t, fmt.Sprintf("node %d to answer", id), func() (ok bool) {
		g, ok = c.Status(t)[id]
		return ok
	})
	return g
}

// Leader waits until a majority of the voters follows a node, and returns its id. The first time,
// it also waits until every node that answers has applied an entry: a node with an empty log votes
// for no node with entries, because it may have lost its disk, so a new group cannot replace its
// leader before that.
func (c *Cluster) Leader(t *testing.T) (leader core.NodeID) {
	t.Helper()
	Eventually(t, "a leader", func() bool {
		found := c.Status(t)
		for _, g := range found {
			if g.AppliedIndex == 0 && !c.bootstrapped {
				return false
			}
		}
		leader = found.Leader()
		c.bootstrapped = c.bootstrapped || leader != 0
		return leader != 0
	})
	return leader
}

// Settled waits until n nodes have applied all committed entries, and checks that their states are
// equal.
func (c *Cluster) Settled(t *testing.T, n int) {
	t.Helper()
	Eventually(t, fmt.Sprintf("%d nodes at the same index", n), func() bool {
		settled, err := c.Status(t).Settled()
		if err != nil {
			t.Fatal(err)
		}
		return len(settled) >= n
	})
}
