package reconcile

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/internal/placement"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// maxStarts bounds the moves that one Step proposes, or finds behind another that advances.
const maxStarts = 64

// coordinate does what only the leader of core.DefaultGroup does.
func (r *Reconciler) coordinate() {
	s, _ := r.host.Status(core.DefaultGroup)
	if s.Role != "leader" {
		clear(r.silent)
		clear(r.advanced)
		return
	}
	d := r.directory
	for _, n := range d.Nodes {
		r.watch(n, &s)
	}
	repairs := 0
	for _, g := range d.Groups {
		switch {
		case g.State == directory.Creating:
			r.watchCreation(g)
		case g.State == directory.Ready && repairs < maxStarts && d.HasLost(g.Replicas) && r.repair(g):
			repairs++
		}
	}
	if r.knowsStalls() {
		r.watchMoves()
	}
	r.startMoves()
}

// watch records that a node was removed, is down or is back.
func (r *Reconciler) watch(n directory.Node, s *core.GroupStatus) {
	t := task{kind: coordinating, node: n.ID}
	m, isMember := member(s, n.ID)
	since, wasSilent := r.silent[n.ID]
	switch {
	case !isMember:
		r.change(t, directory.Change{Op: directory.OpForget, Node: n.ID})
	case m.Alive || n.ID == r.config.Node:
		delete(r.silent, n.ID)
		if n.Down {
			r.change(t, directory.Change{Op: directory.OpDown, Node: n.ID})
		}
	case !wasSilent:
		r.silent[n.ID] = r.now
	case !n.Down && r.now-since >= downTime:
		r.change(t, directory.Change{Op: directory.OpDown, Node: n.ID, Down: true})
	}
}

// watchCreation abandons a creation that has lost a node. One from before a recovery of the cluster
// is left to the operator: it may have succeeded, and have data.
func (r *Reconciler) watchCreation(g *directory.Group) {
	if g.Seed.History != r.host.History() {
		return
	}
	for _, id := range g.Holders {
		if n, ok := r.directory.Node(id); !ok || n.Down {
			r.giveUp(task{kind: coordinating, group: g.ID}, g, fmt.Sprintf("node %d does not answer", id))
			return
		}
	}
}

// giveUp begins a creation again under a new id, or fails it if that is not possible.
func (r *Reconciler) giveUp(t task, g *directory.Group, reason string) {
	if !r.isDue(t) {
		return
	}
	if g.Seed.Install == nil {
		r.fail(t, g, reason)
		return
	}
	if !r.hasFacts() {
		return
	}
	need := placement.Need{Services: g.Seed.Services}
	_, need.Libraries = reserved.CutLibraries(g.Seed.Install)
	next, err := NewGroup(r.directory, r.facts, Wanted{
		Name: g.Name, Replicas: len(g.Replicas), Need: need,
	}, g.Seed.History, r.host.Random)
	if err != nil {
		r.fail(t, g, reason+", and "+err.Error())
		return
	}
	next.Seed.Install, next.Seed.MaxSize = g.Seed.Install, g.Seed.MaxSize
	next.Seed.Services, next.Wanted, next.WantedLater = g.Seed.Services, g.Wanted, g.WantedLater
	r.change(t, directory.Change{Op: directory.OpCreate, Group: g.ID, New: next})
}

func (r *Reconciler) fail(t task, g *directory.Group, reason string) {
	r.change(t, directory.Change{Op: directory.OpFail, Group: g.ID, Reason: reason})
}

// Wanted describes a new machine.
type Wanted struct {
	Name     string
	Replicas int
	Need     placement.Need
}

// NewGroup returns directory.Change.New for a machine in a history of the cluster, with its leader
// as the seed. The caller sets Seed.Install, or names the node and the disk that have a state.
func NewGroup(
	d *directory.Directory, f placement.Facts, w Wanted, cluster core.HistoryID, random func() uint64,
) (*directory.Group, error) {
	w.Need.Machine = w.Name
	on, leader, err := placement.New(d, f, w.Replicas, w.Need)
	if err != nil {
		return nil, err
	}
	seed, _ := d.Node(leader)
	return &directory.Group{
		ID:   max(core.GroupID(random())&directory.MaxGroupID, core.DefaultGroup+1),
		Name: w.Name, History: core.History{ID: core.HistoryID(max(random(), 1))},
		Replicas: on, Leader: leader,
		Seed: &directory.Seed{Node: seed.ID, Disk: seed.Disk, History: cluster},
	}, nil
}

// repair replaces the replicas of a group on nodes that were removed. It returns false if the group
// has no majority for that.
func (r *Reconciler) repair(g *directory.Group) bool {
	d, up := r.directory, 0
	for _, id := range g.Holders { // after two repairs in a row, From need not have the voters
		if n, ok := d.Node(id); ok && !n.Down {
			up++
		}
	}
	if 2*up <= len(g.Replicas) {
		return false
	}
	if !r.hasFacts() {
		return true
	}
	if on, leader, err := placement.Repair(d, r.facts, g); err == nil {
		r.place(g, on, leader)
	} else if g.From != nil && !d.HasLost(g.From) { // the move was to that node, and goes back
		r.place(g, g.From, g.From[0])
	}
	return true
}

// startMoves begins the planned moves whose group and nodes are free.
func (r *Reconciler) startMoves() {
	d, seen, starts := r.directory, map[core.GroupID]bool{}, 0
	for _, m := range d.Plan {
		g := d.Group(m.Group)
		if seen[g.ID] || starts == maxStarts {
			continue
		}
		seen[g.ID] = true
		if g.IsMoving() {
			continue
		}
		on := g.Replicas
		if m.To != 0 {
			on = slices.Sorted(slices.Values(append(except(on, []core.NodeID{m.From}), m.To)))
		}
		to, _ := d.Node(m.To)
		_, mustDelete := g.Removal(m.To)
		switch {
		case len(on) != len(g.Replicas) || slices.Contains(g.Replicas, m.To) || d.HasLost(on) ||
			d.HasLost(g.Replicas) || !slices.Contains(on, m.Leader):
			r.skip(g)
			starts++
		case !to.Down && !mustDelete:
			r.startMove(g, m, on)
			starts++
		}
	}
}

// startMove begins a planned move to the nodes on, or drops it if its target has no room by now.
func (r *Reconciler) startMove(g *directory.Group, m directory.Move, on []core.NodeID) {
	if m.To != 0 {
		if !r.isDue(task{kind: coordinating}) || !r.isDue(task{kind: coordinating, group: g.ID}) ||
			r.directory.IsBusy(g.ID, g.Replicas, on) || !r.hasFacts() {
			return
		}
		if err := placement.CheckMove(r.directory, r.facts, m); err != nil {
			r.config.Log.Warn("dropping a planned move", "machine", g.Name, "to", m.To, "err", err)
			r.skip(g)
			return
		}
	}
	r.place(g, on, m.Leader)
}

// skip drops the first planned move of a group.
func (r *Reconciler) skip(g *directory.Group) {
	r.change(task{kind: coordinating, group: g.ID},
		directory.Change{Op: directory.OpPlace, Group: g.ID, Epoch: g.Epoch, Skip: true})
}

// place proposes a placement, unless one of its nodes is in another move or has one proposed.
func (r *Reconciler) place(g *directory.Group, on []core.NodeID, leader core.NodeID) {
	t := task{kind: coordinating, group: g.ID}
	if arrivals := except(on, g.Replicas); len(arrivals) > 0 {
		t = task{kind: coordinating} // one at a time: the directory would refuse most others
	}
	if r.isDue(t) && !r.directory.IsBusy(g.ID, g.Replicas, on) {
		r.change(t, directory.Change{
			Op: directory.OpPlace, Group: g.ID, Epoch: g.Epoch, Replicas: on, Leader: leader,
		})
	}
}
