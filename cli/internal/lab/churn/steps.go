package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// step is a command of an administrator, or a fault. do returns after it has had its effect.
type step struct {
	name string
	do   func(ctx context.Context, c *cluster) error
	kind kind
}

// kind says what a step does to the cluster.
type kind int

const (
	changes kind = iota // its nodes, its leader or its features
	kills               // its leader, so that an election delays the clients
	calls               // only raft-client; the load is slow meanwhile, to leave it the processors
)

// steps are performed in this order.
var steps = []step{
	{"nothing", func(context.Context, *cluster) error { return nil }, changes},
	{"add a node", add, changes},
	{"add another", add, changes},
	{"transfer leadership", transfer, changes},
	{"kill -9 a follower", onFollower(kill), changes},
	{"remove it", removeDead, changes},
	{"add one in its place", add, changes},
	{"kill -9 the leader", onLeader(kill), kills},
	{"remove it", removeDead, changes},
	{"add one in its place", add, changes},
	{"remove a follower", onFollower(remove), changes},
	{"remove the leader", onLeader(remove), changes},
	{"move a follower", onFollower(move), changes},
	{"move the leader", onLeader(move), changes},
}

// add adds a node, and starts it with the command that `cluster add` prints.
func add(ctx context.Context, c *cluster) error {
	n := c.Add(raftNode(c.dir), nil)
	output, err := c.command(ctx, "cluster", "add", fmt.Sprint(n.ID), n.Addr, "--output", "json")
	if err != nil {
		return err
	}
	var added struct{ Start string }
	if err := json.Unmarshal([]byte(output), &added); err != nil || added.Start == "" {
		return fmt.Errorf("cluster add: %v: %s", err, output)
	}
	n.Args = slices.Concat(strings.Fields(added.Start)[2:], c.flags, []string{"--data", n.Dir})
	if err := n.Start(); err != nil {
		return err
	}
	return testcluster.Await(ctx, fmt.Sprintf("node %d votes", n.ID), c.hasVoters)
}

// transfer transfers leadership to the newest node.
func transfer(ctx context.Context, c *cluster) error {
	nodes := c.Members()
	_, err := c.command(ctx, "cluster", "transfer", fmt.Sprint(nodes[len(nodes)-1].ID))
	return err
}

// action does something to a node.
type action func(ctx context.Context, c *cluster, n *testcluster.Node) error

func onLeader(do action) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error {
		leader, _ := c.Leader()
		if leader == nil {
			return errors.New("no leader")
		}
		return do(ctx, c, leader)
	}
}

// onFollower applies an action to the oldest follower.
func onFollower(do action) func(context.Context, *cluster) error {
	return onLeader(func(ctx context.Context, c *cluster, leader *testcluster.Node) error {
		i := slices.IndexFunc(c.Members(), func(n *testcluster.Node) bool { return n != leader })
		return do(ctx, c, c.Members()[i])
	})
}

// kill kills a node, and waits for a leader.
func kill(ctx context.Context, c *cluster, n *testcluster.Node) error {
	if err := n.Stop(syscall.SIGKILL); err != nil {
		return err
	}
	_, err := c.AwaitLeader(ctx)
	return err
}

// removeDead removes the killed node after the leader has noticed its failure.
func removeDead(ctx context.Context, c *cluster) error {
	i := slices.IndexFunc(c.Members(), func(n *testcluster.Node) bool { return !n.IsRunning() })
	dead := c.Members()[i]
	if err := testcluster.Await(ctx, fmt.Sprintf("node %d is missed", dead.ID), func() bool {
		leader, s := c.Leader()
		return leader != nil && slices.ContainsFunc(s.Members, func(m core.MemberStatus) bool {
			return m.ID == dead.ID && !m.Alive
		})
	}); err != nil {
		return err
	}
	dead.Retire()
	_, err := c.command(ctx, "cluster", "remove", fmt.Sprint(dead.ID))
	return err
}

// linger is the time for which a removed node continues to run, so that disturbances by it are
// measured.
const linger = 2 * time.Second

// remove removes a running node, and stops it after linger.
func remove(ctx context.Context, c *cluster, n *testcluster.Node) error {
	_, err := c.command(ctx, "cluster", "remove", fmt.Sprint(n.ID))
	if err != nil {
		return err
	}
	n.Retire()
	if err := testcluster.Await(ctx, fmt.Sprintf("node %d is out", n.ID), c.hasVoters); err != nil {
		return errors.Join(err, n.Stop(syscall.SIGKILL))
	}
	if !testcluster.Sleep(ctx, linger) {
		return errors.Join(ctx.Err(), n.Stop(syscall.SIGKILL))
	}
	return n.Stop(syscall.SIGTERM)
}

// move changes the port of a node.
func move(ctx context.Context, c *cluster, n *testcluster.Node) error {
	if err := n.Stop(syscall.SIGTERM); err != nil {
		return err
	}
	host, _, _ := strings.Cut(n.Addr, ":")
	n.Addr = fmt.Sprintf("%s:%d", host, defaults.BasePort+100+int(n.ID))
	n.Args = append(n.Args, "--listen", n.Addr)
	if err := n.Start(); err != nil {
		return err
	}
	if _, err := c.command(ctx, "cluster", "address", fmt.Sprint(n.ID), n.Addr); err != nil {
		return err
	}
	return c.awaitFollower(ctx, n)
}

// awaitFollower waits until a node follows the leader, or leads, and has applied nearly all
// committed entries.
func (c *cluster) awaitFollower(ctx context.Context, n *testcluster.Node) error {
	return testcluster.Await(ctx, fmt.Sprintf("node %d follows", n.ID), func() bool {
		leader, s := c.Leader()
		own, ok := c.Status(n)
		return leader != nil && ok && own.Leader == s.Leader && own.AppliedIndex+10000 > s.CommitIndex
	})
}
