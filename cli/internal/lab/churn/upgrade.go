package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// miss writes many small commands, so that the leader discards the beginning of its log soon.
const (
	fillers    = 2000 // between two checks of the log
	maxFillers = 256  // concurrent ones
)

// upgrade returns the steps from released programs to those of today, and back. Nodes
// of each version lead nodes of the other, send them snapshots, hold named machines, and serve
// clients of both. No write of a released client may fail.
func upgrade(released, today string) []step {
	return []step{
		{"today's commands", commands(today), calls},
		{"a second machine", addMachine, changes},
		{"upgrade a follower", change(today, stop), changes},
		{"it leads", lead(today), changes},
		{"commands of both", commands(released, today), calls},
		{"machines of both", useMachines(released, today), calls},
		{"a released node leads", lead(released), changes},
		{"upgrade the other follower, late", change(today, miss), changes},
		{"upgrade the leader", change(today, stop), changes},
		{"released commands", commands(released), calls},
		{"take a follower back, late", change(released, miss), changes},
		{"it leads", lead(released), changes},
		{"commands of both", commands(released, today), calls},
		{"machines of both", useMachines(released, today), calls},
		{"upgrade it again", change(today, stop), changes},
		{"released commands", commands(released), calls},
		{"a follower goes back", change(released, stop), changes},
		{"the other follower goes back", change(released, stop), changes},
		{"the leader goes back", change(released, stop), changes},
		{"commands of both", commands(released, today), calls},
		{"machines of both", useMachines(released, today), calls},
	}
}

// change replaces the programs of a node, a follower if possible.
func change(programs string, end action) func(context.Context, *cluster) error {
	return onLeader(func(ctx context.Context, c *cluster, leader *testcluster.Node) error {
		changed := leader
		for _, n := range c.Members() {
			if n != leader && n.Program != raftNode(programs) {
				changed = n
			}
		}
		if err := end(ctx, c, changed); err != nil {
			return err
		}
		changed.Program = raftNode(programs)
		if err := changed.Start(); err != nil {
			return err
		}
		return c.awaitFollower(ctx, changed)
	})
}

// stop shuts down a node cleanly.
func stop(_ context.Context, _ *cluster, n *testcluster.Node) error {
	return n.Stop(syscall.SIGTERM)
}

// miss stops a node until the leader has discarded entries that the node needs, and therefore has
// to send a snapshot.
func miss(ctx context.Context, c *cluster, n *testcluster.Node) error {
	before, ok := c.Status(n)
	if !ok {
		return fmt.Errorf("node %d does not answer", n.ID)
	}
	if err := n.Stop(syscall.SIGTERM); err != nil {
		return err
	}
	data, err := scripting.EncodeCall("put", "filler", 0)
	if err != nil {
		return err
	}
	window := make(chan struct{}, maxFillers)
	done := func(client.Reply, error) { <-window }
	return testcluster.Await(ctx, "the log to be cut", func() bool {
		for range fillers {
			window <- struct{}{}
			c.Admin.Go(context.Background(), client.Request{Data: data}, done)
		}
		leader, s := c.Leader()
		return leader != nil && s.FirstIndex > before.LastIndex
	})
}

// lead transfers leadership to a node with these programs.
func lead(programs string) func(context.Context, *cluster) error {
	return onLeader(func(ctx context.Context, c *cluster, leader *testcluster.Node) error {
		for _, n := range c.Members() {
			if n != leader && n.Program == raftNode(programs) {
				_, err := c.command(ctx, "cluster", "transfer", fmt.Sprint(n.ID))
				return err
			}
		}
		return errors.New("no follower runs these programs")
	})
}

// common lists commands that administrators use in scripts, each with a part of its output.
var common = []struct{ words, answer string }{
	{"put greeting hello", " leader="},
	{"get greeting", "hello\n"},
	{"status", " leader "},
	{"script push next.lua", "OK version=2"},
	{"script rollback", "OK version=1"},
	{"cluster snapshot save --force backup", "OK file="},
}

// commands waits until the raft-client of each version reports a healthy cluster, and then runs the
// common commands with it. The raft-client of today inspects the backup.
func commands(versions ...string) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error {
		next := strings.Replace(machine, "version = 1", "version = 2", 1)
		if err := os.WriteFile(filepath.Join(c.dir, "next.lua"), []byte(next), 0o600); err != nil {
			return err
		}
		for _, programs := range versions {
			if err := c.healthy(ctx, programs); err != nil {
				return err
			}
			for _, one := range common {
				if err := c.answers(ctx, programs, one.words, one.answer); err != nil {
					return err
				}
			}
			inspect := "cluster snapshot inspect backup"
			if err := c.answers(ctx, c.dir, inspect, "all checksums "); err != nil {
				return err
			}
		}
		return nil
	}
}

// addMachine creates a second machine, with the script that commands has written. Its keys are not
// those of the first.
func addMachine(ctx context.Context, c *cluster) error {
	return errors.Join(
		c.answers(ctx, c.dir, "machine create second --script next.lua", "OK "),
		c.answers(ctx, c.dir, "put greeting other --on-machine second", " leader="),
		c.answers(ctx, c.dir, "get greeting --on-machine second", "other\n"),
		c.answers(ctx, c.dir, "get greeting", "hello\n"),
	)
}

// useMachines reads the machine of addMachine with the raft-client of each version, and creates,
// uses and drops another.
func useMachines(versions ...string) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) (err error) {
		for _, programs := range versions {
			err = errors.Join(err,
				c.answers(ctx, programs, "get greeting --on-machine second", "other\n"),
				c.answers(ctx, programs, "machine create third --script next.lua", "OK "),
				c.answers(ctx, programs, "put greeting new --on-machine third", " leader="),
				c.answers(ctx, programs, "get greeting --on-machine third", "new\n"),
				c.answers(ctx, programs, "machine drop third --confirm third", "OK "),
			)
		}
		return err
	}
}

// healthy waits until cluster status succeeds.
func (c *cluster) healthy(ctx context.Context, programs string) error {
	var unhealthy error
	err := testcluster.Await(ctx, "cluster status", func() bool {
		_, unhealthy = c.commandOf(ctx, programs, "cluster", "status")
		return unhealthy == nil
	})
	return errors.Join(err, unhealthy)
}

// answers runs a command and checks that its output contains text.
func (c *cluster) answers(ctx context.Context, programs, words, text string) error {
	output, err := c.commandOf(ctx, programs, strings.Fields(words)...)
	if err == nil && !strings.Contains(output, text) {
		err = fmt.Errorf("raft-client %s: got %s, want %s", words, output, text)
	}
	return err
}
