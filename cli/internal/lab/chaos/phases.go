package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"syscall"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/testcluster"
	"github.com/tidelock-raft/tidelock/core"
)

// With -rules, faults come in phases, one at a time. Under several short faults only what always
// holds can be judged. Readiness, refusals and findings need one fault that lasts.
const (
	// longHold leaves time for the cluster to settle, and for one probe.
	longHold = rules.SettleTime + slack + 7*time.Second
	// phasePause is the time between two phases.
	phasePause = 2 * time.Second
	// stormTime is the duration of a phase with all lanes.
	stormTime = 30 * time.Second
	// followTime is the time for the gateway and the watches to learn of a node that has started.
	followTime = 2*time.Second + slack
)

// phase begins and ends with a whole cluster. It heals its faults early if ctx ends.
type phase struct {
	name string
	run  func(n *nemesis, ctx context.Context, r *rand.Rand)
}

// procedures are the phases that are more than one fault.
var procedures = []phase{
	{"storm", (*nemesis).storm}, {"storm", (*nemesis).storm}, {"storm", (*nemesis).storm},
	{"restart all in order", (*nemesis).restartAll},
	{"lose a disk", (*nemesis).loseDisk},
	{"replace all", (*nemesis).replaceAll},
	{"restore", (*nemesis).restore},
}

// phases returns the phases of one round.
func phases() []phase {
	list := append(slices.Clone(procedures),
		lasting(fault{"backups fail", hideBackups}, longHold+2*backupEvery),
		lasting(fault{"kill the gateway", killGateway}, longestHold))
	for _, f := range slices.Concat(processFaults, cuts) {
		list = append(list, lasting(f, longHold))
	}
	return list
}

// lasting returns a phase with one fault.
func lasting(f fault, hold time.Duration) phase {
	f.name += ", alone"
	return phase{run: func(n *nemesis, ctx context.Context, r *rand.Rand) {
		n.strike(ctx, f, r, hold)
	}}
}

// inPhases runs phases until ctx ends, or until an unexpected event. In each round, every phase
// occurs once, in random order.
func (n *nemesis) inPhases(ctx context.Context) {
	r, list := n.stream(0), phases()
	for {
		for _, i := range r.Perm(len(list)) {
			if !testcluster.Sleep(ctx, phasePause) || n.cluster.hasFindings() {
				return
			}
			begin := time.Since(n.start)
			list[i].run(n, ctx, rand.New(rand.NewPCG(r.Uint64(), 0)))
			if list[i].name != "" {
				n.record(event{list[i].name, "all", begin, time.Since(n.start)})
			}
			n.awaitWhole()
		}
	}
}

// awaitWhole waits until all members are ready, and their votes count.
func (n *nemesis) awaitWhole() {
	n.retry("a whole cluster", func() bool {
		v := n.cluster.View()
		members := v[v.Leader()].Members
		return len(members) == nodes && !slices.ContainsFunc(members, func(m core.MemberStatus) bool {
			g := v[m.ID]
			return m.Role != "voter" || m.Outgoing || m.Place != "" || g.Leader == 0 || g.Unready != ""
		})
	})
}

// storm runs all lanes at once, as without -rules. The clients push scripts themselves.
func (n *nemesis) storm(ctx context.Context, r *rand.Rand) {
	ctx, cancel := context.WithTimeout(ctx, stormTime)
	defer cancel()
	base := r.Uint64()
	n.cluster.truth.vaguely(func() {
		n.inLanes(ctx, base, func() { n.lane(ctx, base+3, adminFaults) })
		n.awaitWhole()
	})
}

// restartAll restarts one node after the other, which no stream at the gateway may notice.
func (n *nemesis) restartAll(ctx context.Context, r *rand.Rand) {
	c := n.cluster
	for _, one := range allNodes(n, r) {
		if !testcluster.Sleep(ctx, followTime) {
			return
		}
		c.finding(c.signal(one, syscall.SIGTERM))
		testcluster.Sleep(ctx, between(r, 0, time.Second))
		c.finding(c.start(one))
		n.awaitWhole()
	}
}

// loseDisk starts a node again on an empty directory.
func (n *nemesis) loseDisk(_ context.Context, r *rand.Rand) {
	c, one := n.cluster, anyNode(n, r)[0]
	c.truth.vaguely(func() {
		c.finding(c.signal(one, syscall.SIGKILL))
		c.finding(os.RemoveAll(one.Dir))
		one.Args = c.flags(one.Place, "--peers", c.Places())
		c.finding(c.start(one))
		n.awaitWhole()
	})
}

// replaceAll replaces every node, so that the gateway and the watches know none from their start.
// A calm follows.
func (n *nemesis) replaceAll(ctx context.Context, r *rand.Rand) {
	n.cluster.truth.vaguely(func() {
		for _, old := range allNodes(n, r) {
			if complete, _ := n.replaceNode(old); complete != nil {
				complete()
			}
			testcluster.Sleep(ctx, followTime)
		}
		n.awaitWhole()
	})
	testcluster.Sleep(ctx, longHold)
}

// restore kills all nodes, and begins a new history from the last backup. The gateway and the
// clients continue. A calm follows.
func (n *nemesis) restore(ctx context.Context, _ *rand.Rand) {
	c := n.cluster
	c.truth.vaguely(func() {
		for _, one := range c.Members() {
			c.finding(c.signal(one, syscall.SIGKILL))
		}
		file := n.clients.LastBackup()
		n.clients.Restored(file)
		n.startFrom(file)
	})
	testcluster.Sleep(ctx, longHold)
}

// startFrom restores all nodes, which are down, as a cluster of another name, and starts them.
func (n *nemesis) startFrom(backup string) {
	c := n.cluster
	c.name += "+"
	c.finding(os.Mkdir(c.backups(), 0o700))
	for _, one := range c.Members() {
		c.finding(c.restoreNode(one, backup))
	}
	config := c.Config()
	config.Cluster = core.ClusterIDOf(c.name)
	c.finding(c.Connect(config))
	for _, one := range c.Members() {
		c.finding(c.start(one))
	}
	n.awaitWhole()
}

// restoreNode replaces the data of a node that is down by a backup.
func (c *cluster) restoreNode(n *testcluster.Node, file string) error {
	if err := c.loseDisk(n); err != nil {
		return err
	}
	n.Args = c.flags(n.Place, "--peers", c.Places())
	command := exec.Command(c.program("tidelock"), append([]string{"restore", file}, n.Args...)...)
	if output, err := command.CombinedOutput(); err != nil {
		return fmt.Errorf("restore node %d: %w: %s", n.ID, err, output)
	}
	return nil
}

// hideBackups takes the directory of the scheduled backups away.
func hideBackups(n *nemesis, _ *rand.Rand) (heal func(), whom string) {
	c := n.cluster
	move := func(from, to string, fail bool) {
		c.truth.change(func(now *rules.Truth) { now.BackupsFail = fail })
		c.finding(os.Rename(from, to))
	}
	move(c.backups(), c.backups()+".away", true)
	return func() { move(c.backups()+".away", c.backups(), false) }, "all"
}

// killGateway kills the gateway, and starts it with the members of that time.
func killGateway(n *nemesis, _ *rand.Rand) (heal func(), whom string) {
	c := n.cluster
	c.finding(c.signal(c.gateway, syscall.SIGKILL))
	return func() { c.finding(c.startGateway()) }, "the gateway"
}
