package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// miss writes many small commands, so that the leader discards the beginning of its log soon.
const (
	fillers    = 2000 // between two checks of the log
	maxFillers = 256  // concurrent ones
)

// upgrade returns the steps from released programs to those of today, and back with one node. Nodes
// of each version lead nodes of the other, send them snapshots, and serve clients of both. Then the
// cluster and its script are upgraded to features that the released version does not support. No
// write of a released client may fail.
func upgrade(released, today string) []step {
	var before uint32 // the language of the released version
	return []step{
		{"today's commands", func(ctx context.Context, c *cluster) error {
			err := commands(today)(ctx, c)
			_, s := c.Leader()
			before = scripting.LanguageOf(s)
			return err
		}, changes},
		{"upgrade a follower", change(today, stop), changes},
		{"it leads", lead(today), changes},
		{"upgrades are refused", refuseUpgrades, calls},
		{"commands of both", commands(released, today), calls},
		{"a released node leads", lead(released), changes},
		{"upgrades are refused", refuseUpgrades, calls},
		{"upgrade the other follower, late", change(today, miss), changes},
		{"upgrade the leader", change(today, stop), changes},
		{"released commands", commands(released), calls},
		{"take a follower back, late", change(released, miss), changes},
		{"it leads", lead(released), changes},
		{"commands of both", commands(released, today), calls},
		{"upgrade it again", change(today, stop), changes},
		{"a machine is refused", refuseMachine, calls},
		{"cluster upgrade", upgradeCluster, changes},
		{"script upgrade", runs("script upgrade", scripting.NewestLanguage), changes},
		{"script rollback", func(ctx context.Context, c *cluster) error {
			return runs("script rollback", before)(ctx, c)
		}, changes},
		{"script upgrade", runs("script upgrade", scripting.NewestLanguage), changes},
		{"a second machine", addMachine, changes},
		{"a released node refuses the data", change(today, refuseData(released)), changes},
		{"released commands", commands(released), calls},
	}
}

// upgradeWithMachines is upgrade for released programs whose level has named machines. Nodes of
// both versions hold such machines, and read each other's data. If that level is not the newest,
// the cluster is raised at the end.
func upgradeWithMachines(released, today string, level core.FeatureLevel) []step {
	steps := mixMachines(released, today)
	if level >= core.NewestFeatureLevel() {
		return steps
	}
	last := len(steps) - 2 // before the last released node is upgraded
	return append(slices.Insert(steps, last, step{"cluster upgrade is refused", refuseLevel, calls}),
		step{"cluster upgrade", upgradeCluster, changes},
		step{"commands of both", commands(released, today), calls},
		step{"machines of both", useMachines(released, today), calls},
	)
}

// mixMachines returns the steps of upgradeWithMachines that leave the feature level as it is.
func mixMachines(released, today string) []step {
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

// refuseUpgrades tries upgrades that released nodes do not support. The errors must name such a
// node.
func refuseUpgrades(ctx context.Context, c *cluster) error {
	if err := refuses(ctx, c, "cluster upgrade", "script upgrade"); err != nil {
		return err
	}
	return refuseMachine(ctx, c)
}

// refuseLevel is refuseUpgrades for released nodes that have machines and the newest language.
func refuseLevel(ctx context.Context, c *cluster) error {
	return refuses(ctx, c, "cluster upgrade")
}

// refuses runs commands that must fail with an error that names a released node.
func refuses(ctx context.Context, c *cluster, commands ...string) error {
	if err := c.healthy(ctx, c.dir); err != nil {
		return err
	}
	for _, words := range commands {
		output, err := c.command(ctx, strings.Fields(words)...)
		if err == nil {
			return fmt.Errorf("raft-client %s with released nodes: %s", words, output)
		}
		text := err.Error()
		if !slices.ContainsFunc(c.Members(), func(n *testcluster.Node) bool {
			return n.Program != raftNode(c.dir) && strings.Contains(text, fmt.Sprintf("node %d", n.ID))
		}) || !strings.Contains(text, "earlier version") {
			return fmt.Errorf("no released node is named: %w", err)
		}
	}
	return nil
}

// createMachine creates a second machine, with a script that commands has written.
const createMachine = "machine create second --script next.lua"

// refuseMachine tries to create a machine before cluster upgrade. Depending on the node that is
// asked, the error names that command, or says that the node is too old.
func refuseMachine(ctx context.Context, c *cluster) error {
	output, err := c.command(ctx, strings.Fields(createMachine)...)
	switch text := fmt.Sprint(err); {
	case err == nil:
		return fmt.Errorf("raft-client %s before cluster upgrade: %s", createMachine, output)
	case strings.Contains(text, "cluster upgrade"), strings.Contains(text, "earlier version"):
		return nil
	}
	return fmt.Errorf("the refusal names no cause: %w", err)
}

// addMachine creates a second machine, whose keys are not those of the first.
func addMachine(ctx context.Context, c *cluster) error {
	return errors.Join(
		c.answers(ctx, c.dir, createMachine, "OK "),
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

// refusalTime bounds the run of a program that is to refuse its data.
const refusalTime = 30 * time.Second

// refuseData stops a node that has a second machine, and starts a released program on its data.
// That would run its own script on both groups.
func refuseData(released string) action {
	return func(ctx context.Context, c *cluster, n *testcluster.Node) error {
		if err := stop(ctx, c, n); err != nil {
			return err
		}
		ctx, cancel := context.WithTimeout(ctx, refusalTime)
		defer cancel()
		output, err := exec.CommandContext(ctx, raftNode(released), n.Args...).CombinedOutput()
		if err == nil || !strings.Contains(string(output), "format 2, want 1") {
			return fmt.Errorf("the released raft-node has not refused the directory: %v: %s", err, output)
		}
		return nil
	}
}

// upgradeCluster waits until all nodes have caught up, and upgrades the cluster.
func upgradeCluster(ctx context.Context, c *cluster) error {
	if err := c.healthy(ctx, c.dir); err != nil {
		return err
	}
	return c.answers(ctx, c.dir, "cluster upgrade", "OK leader=")
}

// runs runs a command, and then checks in a backup which version of the language the script runs
// in.
func runs(words string, language uint32) func(context.Context, *cluster) error {
	return func(ctx context.Context, c *cluster) error {
		return errors.Join(
			c.answers(ctx, c.dir, words, "OK version=1 "),
			c.answers(ctx, c.dir, "cluster snapshot save --force backup", "OK file="),
			c.answers(ctx, c.dir, "cluster snapshot inspect backup", fmt.Sprint(", language ", language)),
		)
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
