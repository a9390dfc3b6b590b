package raft_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
	"github.com/tidelock-raft/tidelock/core/raftscript"
)

var (
	randomSeeds = flag.Uint64("seeds", 2000, "how many random clusters to draw; slow kinds draw fewer")
	firstSeed   = flag.Uint64("first", 1, "the seed of the first random cluster")
	randomSeed  = flag.Uint64("seed", 0, "run only this random cluster, and print what happens")
)

// onceFailed are seeds that have found a bug. They are always run.
var onceFailed = []uint64{
	15,      // a leader that had removed its own vote did not campaign, though no other node could win
	1724,    // a change made the vote of a replica with amnesia necessary
	4904,    // a replica with an empty log forgot that it had voted, and refused all further votes
	16821,   // learners without a leader did not forget it, and did not vote
	4021518, // barred voters competed with one that had their log and could lead
	2063543, // a learner with the longest log blocked a voter whose log had its promotion
}

// world is a cluster with random events.
type world struct {
	*raftscript.Cluster
	rand   *rand.Rand
	config raft.Config
	nodes  []*raftscript.Node
	up     map[core.NodeID]bool
	token  uint64
	value  int
	print  func(string, ...any)
	faults struct{ drop, double, reorder, crash, cut float64 } // probabilities for each event
}

// newWorld draws the size of a cluster, its limits and the probabilities of faults. If disk is not
// zero, the nodes have disk IDs, and the group starts with a placed membership.
func newWorld(seed uint64, disk core.DiskID, print func(string, ...any)) (*world, error) {
	w := &world{rand: rand.New(rand.NewPCG(seed, 1)), up: map[core.NodeID]bool{}, print: print}
	var m core.Membership
	voters := 1 + w.rand.IntN(5)
	for id := range voters + w.rand.IntN(2) {
		role := core.Voter
		if id >= voters {
			role = core.Learner
		}
		m.Members = append(m.Members, core.Member{ID: core.NodeID(id + 1), Role: role})
		w.up[core.NodeID(id+1)] = true
	}
	draw := func(values ...int) int { return values[w.rand.IntN(len(values))] }
	config := raft.Config{
		Seed: seed, Disk: disk, ElectionTicks: draw(0, 3, 5), MaxMessageBytes: draw(0, 100, 200, 1000),
		MaxInflight: draw(0, 1, 2, 5), MaxInflightBytes: draw(0, 300),
		MaxUncommittedBytes: draw(0, 400, 2000), MaxApplyBytes: draw(0, 1, 300),
		CacheBytes: draw(0, 1, 500), MaxReads: draw(0, 1, 3),
	}
	for _, chance := range []*float64{
		&w.faults.drop, &w.faults.double, &w.faults.reorder, &w.faults.crash, &w.faults.cut,
	} {
		if w.rand.IntN(2) == 0 {
			*chance = w.rand.Float64() * w.rand.Float64() * 0.3
		}
	}
	print("%d members %v, %+v, %+v", len(m.Members), m, config, w.faults)
	c, err := raftscript.NewCluster(config, m, print)
	if err != nil {
		return nil, err
	}
	w.Cluster, w.config, w.nodes = c, config, c.Nodes()
	for _, n := range w.nodes {
		n.Auto(w.rand.IntN(2) == 0, w.rand.IntN(2) == 0)
	}
	return w, nil
}

func (w *world) node() *raftscript.Node { return w.nodes[w.rand.IntN(len(w.nodes))] }

func (w *world) chance(p float64) bool { return w.rand.Float64() < p }

// deliver delivers a message of a random link, or drops, duplicates or reorders it.
func (w *world) deliver() error {
	from, to := w.node().ID, w.node().ID
	count := w.Link(from, to)
	if count == 0 {
		return nil
	}
	i := 0
	if w.chance(w.faults.reorder) {
		i = w.rand.IntN(count)
	}
	if w.chance(w.faults.double) {
		w.Double(from, to, i)
	}
	if w.chance(w.faults.drop) {
		w.Drop(from, to, i)
		return nil
	}
	return w.Deliver(from, to, i)
}

// crash stops or starts a node.
func (w *world) crash() error {
	n := w.node()
	if w.up[n.ID] = !w.up[n.ID]; w.up[n.ID] {
		return w.Restart(n)
	}
	return w.Crash(n, w.rand.IntN(n.Writes()+1))
}

// act performs one random event.
func (w *world) act() error {
	switch n := w.node(); {
	case w.chance(w.faults.crash * 0.1):
		return w.crash()
	case w.chance(w.faults.cut * 0.1):
		w.Cut(n.ID, w.node().ID, w.rand.IntN(3) == 0)
	case w.chance(0.6):
		return w.deliver()
	case w.chance(0.3):
		return w.Step(n, (*raft.Raft).Tick)
	case w.chance(0.3):
		_, err := w.Wrote(n)
		return err
	case w.chance(0.3):
		_, err := w.Apply(n)
		return err
	case w.chance(0.5):
		return w.propose(n)
	case w.chance(0.3):
		w.token++
		if err := w.Read(n, w.token); err != nil || w.token%2 == 0 {
			return err
		}
		return w.Step(n, (*raft.Raft).HurryReads)
	case w.chance(0.1):
		return w.Snapshot(n, core.Index(w.rand.IntN(5)))
	case w.chance(0.1):
		return w.Step(n, (*raft.Raft).Campaign)
	case w.chance(0.1):
		w.TakeOver(n.ID, w.node().ID)
	case w.chance(0.1):
		return w.Step(n, func(r *raft.Raft) { r.Unreachable(w.node().ID) })
	case w.chance(0.1):
		return w.Step(n, func(r *raft.Raft) { r.SnapshotFailed(w.node().ID) })
	}
	return nil
}

// mostNodes is the maximum number of nodes in a random cluster.
const mostNodes = 8

// role returns a random role.
func (w *world) role() core.Role {
	roles := []core.Role{core.Voter, core.Voter, core.Learner, core.Learner | core.Joining}
	return roles[w.rand.IntN(len(roles))]
}

// change returns a random membership, which may be invalid after m. One node gets another role or
// is removed, a node is added, or all roles change; directly or by way of a joint membership.
func (w *world) change(m core.Membership) (core.Membership, error) {
	next := slices.Clone(m.Members)
	one := w.rand.IntN(len(next))
	switch id := core.NodeID(len(w.nodes) + 1); {
	case w.chance(0.2) && len(w.nodes) < mostNodes:
		first := append(slices.Clone(next), core.Member{ID: id, Role: core.Learner})
		for i := range first {
			first[i].Disk = 0 // a new node does not know the disks of the others
		}
		config := w.config
		config.Priority = w.rand.IntN(3)
		if err := w.Add(config, id, core.Membership{Members: first}); err != nil {
			return m, err
		}
		w.nodes, w.up[id] = w.Nodes(), true
		w.Node(id).Auto(w.rand.IntN(2) == 0, w.rand.IntN(2) == 0)
		next = append(next, core.Member{ID: id, Role: w.role()})
	case w.chance(0.2):
		next = slices.Delete(next, one, one+1)
	case w.chance(0.5):
		next[one].Role = w.role()
	default:
		for i := range next {
			next[i].Role = w.role()
		}
	}
	after := m.Succeeded(next)
	if w.chance(0.6) {
		after = m.Enter(next)
	}
	if m.Placed && !w.decides(after, 0) {
		return m, nil // without a majority that could commit anything
	}
	return after, nil
}

// propose proposes some commands on a node, and sometimes a membership or a leadership transfer.
func (w *world) propose(n *raftscript.Node) error {
	switch {
	case n.Raft != nil && w.rand.IntN(10) == 0:
		next, err := w.change(n.Raft.Status().Membership)
		if err != nil {
			return err
		}
		data, err := next.AppendBinary(nil)
		if err != nil {
			return err
		}
		return w.Propose(n, core.EntryMembership, data)
	case n.Raft != nil && w.rand.IntN(20) == 0:
		return w.HandOver(n, core.NodeID(w.rand.IntN(len(w.nodes)+1)))
	}
	var data [][]byte
	for range 1 + w.rand.IntN(4) {
		w.value++
		data = append(data, []byte(fmt.Sprint("value ", w.value)))
	}
	return w.Propose(n, core.EntryCommand, data...)
}

// revive restores all links, starts all nodes and lifts their bars.
func (w *world) revive() error {
	for _, n := range w.nodes {
		for _, other := range w.nodes {
			w.Cut(n.ID, other.ID, false)
		}
		if w.named() && n.Disk() == 0 { // an earlier version, which cannot decode the membership
			if err := w.Crash(n, 0); err != nil {
				return err
			}
			w.NameDisk(n)
		}
		if err := w.Restart(n); err != nil {
			return err
		}
		if err := w.Step(n, func(r *raft.Raft) { r.Bar(false, false) }); err != nil {
			return err
		}
	}
	return nil
}

// heal ends all faults.
func (w *world) heal() error {
	if err := w.revive(); err != nil {
		return err
	}
	for _, n := range w.nodes {
		n.Auto(true, true)
		for more := true; more; {
			var err error
			if more, err = w.Wrote(n); err != nil {
				return err
			}
		}
		for more := true; more; {
			var err error
			if more, err = w.Apply(n); err != nil {
				return err
			}
		}
	}
	return w.DeliverAll()
}

// healTicks is the time in which a healed cluster must elect a leader and apply a proposal.
const healTicks = 400

// live checks that a healed cluster commits a proposal on every member, and completes all
// membership changes.
func (w *world) live() error {
	if err := w.heal(); err != nil {
		return err
	}
	var goal core.Position // of the proposal, which is repeated in a later term
	for range healTicks {
		for _, n := range w.nodes {
			if err := w.Step(n, (*raft.Raft).Tick); err != nil {
				return err
			}
			if n.Raft.Role() == raft.Leader && goal.Term < n.Raft.Term() {
				if err := w.Propose(n, core.EntryCommand, []byte("after all")); err != nil {
					return err
				}
				goal = core.Position{Term: n.Raft.Term(), Index: n.Raft.Status().Last}
			}
			if err := w.DeliverAll(); err != nil {
				return err
			}
		}
		if goal.Index > 0 && w.reached(goal.Index) {
			return nil
		}
	}
	for _, n := range w.nodes {
		w.Show(n)
	}
	return fmt.Errorf("no progress in %d ticks after all faults have ended", healTicks)
}

// reached reports whether the leader has no membership change in progress, and every member has
// applied the entry at goal.
func (w *world) reached(goal core.Index) bool {
	for _, n := range w.nodes {
		if !n.Raft.Settled() {
			continue
		}
		members := n.Raft.Status().Membership
		return len(members.With(core.Joining)) == 0 &&
			!slices.ContainsFunc(members.Members, func(m core.Member) bool {
				return w.Node(m.ID).Raft.Status().Applied < goal
			})
	}
	return false
}

// events is the number of events before a random cluster is healed.
const events = 1500

// runWorld runs a random cluster. It also calls meddle, if not nil, for each event.
func runWorld(
	seed uint64, disk core.DiskID, print func(string, ...any), meddle func(*world) error,
) error {
	w, err := newWorld(seed, disk, print)
	if err != nil {
		return err
	}
	for range events {
		if err := w.act(); err != nil {
			return err
		}
		if meddle == nil {
			continue
		}
		if err := meddle(w); err != nil {
			return err
		}
	}
	if err := w.outlast(); err != nil {
		return err
	}
	return w.live()
}

// runWorlds calls runWorld with the kept seeds and with count others, or only with that of -seed.
func runWorlds(
	t *testing.T, count uint64, kept []uint64, disk core.DiskID, meddle func(*world) error,
) {
	seeds, print := slices.Clone(kept), func(string, ...any) {}
	for i := range count {
		seeds = append(seeds, *firstSeed+i)
	}
	if *randomSeed != 0 {
		seeds, print = []uint64{*randomSeed}, t.Logf
	}
	const mostFailures = 10
	failures := 0
	for _, seed := range seeds {
		if err := runWorld(seed, disk, print, meddle); err != nil {
			t.Errorf("%v\nsee it with: go test ./core/raft -run %s -v -seed %d", err, t.Name(), seed)
			if failures++; failures == mostFailures {
				return
			}
		}
	}
}

// quarantine sometimes bars a node, or restores its machine from a snapshot.
func quarantine(w *world) error {
	switch n := w.node(); w.rand.IntN(100) {
	case 0:
		lead, apply := w.rand.IntN(2) == 0, w.rand.IntN(2) == 0
		return w.Step(n, func(r *raft.Raft) { r.Bar(lead, apply) })
	case 1:
		return w.Step(n, func(r *raft.Raft) { r.Bar(false, false) })
	case 2, 3:
		return w.Rebuild(w.node().ID, n.ID)
	}
	return nil
}

// TestRandomQuarantinesKeepThePromises adds nodes that must not lead or apply entries, and machines
// that are restored from a snapshot of the leader.
func TestRandomQuarantinesKeepThePromises(t *testing.T) {
	runWorlds(t, *randomSeeds/3, nil, 0, quarantine)
}

func TestRandomClustersKeepThePromises(t *testing.T) {
	runWorlds(t, *randomSeeds, onceFailed, 0, nil)
}
