package reconcile

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/placement"
)

// maxStarts bounds the moves that one Step proposes, or finds behind another that advances.
const maxStarts = 64

// proposal is a placement that this node has submitted.
type proposal struct {
	group  *directory.Group // as it was then
	change directory.Change
}

// forgetProposals forgets those that the copy of the directory shows, or that have failed.
func (r *Reconciler) forgetProposals() {
	r.traffic = nil
	r.proposed = slices.DeleteFunc(r.proposed, func(p proposal) bool {
		g := r.directory.Group(p.group.ID)
		return g == nil || g.Epoch != p.group.Epoch || r.mayPlace(g)
	})
}

// noteMove makes room count a creation or a move that this node has not proposed. old may be nil.
func (r *Reconciler) noteMove(old, g *directory.Group) {
	isOwn := func(p proposal) bool { return p.group.ID == g.ID }
	if (old == nil || old.Epoch != g.Epoch) && !slices.ContainsFunc(r.proposed, isOwn) {
		r.starts = nil
	}
}

func (r *Reconciler) mayPlace(g *directory.Group) bool {
	return r.isDue(task{kind: coordinating, group: g.ID})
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
	if !r.mayPlace(g) || !r.hasFacts() {
		return true
	}
	on, leader, err := r.room().Repair(g)
	if err != nil && g.From != nil && !d.HasLost(g.From) { // the move was to that node, and goes back
		on, leader, err = g.From, g.From[0], nil
	}
	if c := r.placing(g, on, leader); err == nil && !r.mustWait(g, &c) {
		r.place(g, c)
	}
	return true
}

// addLastReplicas begins the moves that complete the groups which have fewer replicas than they
// should. A group with a planned move waits for that.
func (r *Reconciler) addLastReplicas() {
	groups := slices.DeleteFunc(slices.Clone(r.unsettled), func(g *directory.Group) bool {
		return !r.mayComplete(g)
	})
	if len(groups) == 0 || !r.hasFacts() {
		return
	}
	isPlanned, starts := map[core.GroupID]bool{}, 0
	for _, m := range r.directory.Plan {
		isPlanned[m.Group] = true
	}
	for _, g := range groups {
		on, leader, err := r.room().Complete(g)
		if err != nil || isPlanned[g.ID] || slices.ContainsFunc(on, r.isSilent) {
			continue
		}
		c := r.placing(g, on, leader)
		c.Op = directory.OpResize
		if !r.mustWait(g, &c) {
			r.place(g, c)
		}
		starts++
		if starts == maxStarts {
			return
		}
	}
}

// isSilent reports whether a node may have stopped, even if it is not listed as down yet.
func (r *Reconciler) isSilent(id core.NodeID) bool {
	_, hasAnswered := r.facts.Offers[id]
	_, isSilent := r.silent[id]
	return isSilent || !hasAnswered
}

// mayComplete reports whether a group lacks replicas, and other nodes are there to take them.
func (r *Reconciler) mayComplete(g *directory.Group) bool {
	d, free := r.directory, 0
	for _, n := range d.Nodes {
		if !n.Down && !n.Draining && !slices.Contains(g.Replicas, n.ID) {
			free++
		}
	}
	return placement.Grows(d, g) && g.State == directory.Ready && !g.IsMoving() &&
		len(g.Replicas)+free >= g.Wanted && d.HasMajority(g.Replicas) && !d.HasLost(g.Replicas) &&
		r.mayPlace(g)
}

// startMoves begins the planned moves whose group and nodes are free.
func (r *Reconciler) startMoves() {
	d, seen, starts := r.directory, map[core.GroupID]bool{}, 0
	for _, m := range d.Plan {
		if starts == maxStarts {
			return
		}
		g := d.Group(m.Group)
		if seen[g.ID] {
			continue
		}
		seen[g.ID] = true
		if !g.IsMoving() && r.startPlanned(g, m) {
			starts++
		}
	}
}

// startPlanned begins the first planned move of a settled group, or drops it if it has become
// impossible. It returns false if the move waits for its target.
func (r *Reconciler) startPlanned(g *directory.Group, m directory.Move) bool {
	d, on := r.directory, g.Replicas
	if m.To != 0 {
		on = slices.Sorted(slices.Values(append(except(on, []core.NodeID{m.From}), m.To)))
	}
	to, _ := d.Node(m.To)
	_, mustDelete := g.Removal(m.To)
	isOutdated := len(on) != len(g.Replicas) || slices.Contains(g.Replicas, m.To) ||
		!slices.Contains(on, m.Leader)
	switch {
	case isOutdated || d.HasLost(on) || d.HasLost(g.Replicas) || r.isGone(m.To):
		r.skip(g)
	case to.Down || mustDelete:
		return false
	default:
		r.startMove(g, m, on)
	}
	return true
}

// startMove begins a planned move to the nodes on, or drops it if its target has no room by now.
func (r *Reconciler) startMove(g *directory.Group, m directory.Move, on []core.NodeID) {
	if m.To == 0 {
		r.change(task{kind: coordinating, group: g.ID}, r.placing(g, on, m.Leader))
		return
	}
	if !r.mayPlace(g) || !r.hasFacts() {
		return
	}
	c := r.placing(g, on, m.Leader)
	if r.mustWait(g, &c) {
		return
	}
	if err := r.room().Check(r.directory, m); err != nil {
		r.config.Log.Warn("dropping a planned move", "machine", g.Name, "to", m.To, "err", err)
		r.skip(g)
		return
	}
	r.place(g, c)
}

// skip drops the first planned move of a group.
func (r *Reconciler) skip(g *directory.Group) {
	r.change(task{kind: coordinating, group: g.ID},
		directory.Change{Op: directory.OpPlace, Group: g.ID, Epoch: g.Epoch, Skip: true})
}

// placing returns the change that begins a move.
func (r *Reconciler) placing(
	g *directory.Group, on []core.NodeID, leader core.NodeID,
) directory.Change {
	return directory.Change{
		Op: directory.OpPlace, Group: g.ID, Epoch: g.Epoch, Replicas: on, Leader: leader,
		Small: r.facts.IsSmall(g.ID),
	}
}

// place proposes a move, and accounts for its room.
func (r *Reconciler) place(g *directory.Group, c directory.Change) {
	r.room().Begin(g, c.Replicas, c.Leader)
	r.proposed, r.traffic = append(r.proposed, proposal{g, c}), nil
	r.change(task{kind: coordinating, group: g.ID}, c)
}

// room returns the account of the moves that begin with the present facts.
func (r *Reconciler) room() *placement.Starts {
	if r.starts == nil {
		r.starts = placement.NewStarts(r.directory, r.facts)
		for _, p := range r.proposed {
			r.starts.Begin(p.group, p.change.Replicas, p.change.Leader)
		}
	}
	return r.starts
}

// mustWait is directory.Directory.MustWait once the proposed moves have begun. It reads only the
// groups that move.
func (r *Reconciler) mustWait(g *directory.Group, c *directory.Change) bool {
	if r.traffic == nil {
		r.traffic = r.movingGroups()
	}
	groups := r.traffic
	at, found := slices.BinarySearchFunc(groups, g, byID)
	if !found {
		groups = slices.Concat(groups[:at], []*directory.Group{g}, groups[at:])
	}
	return (&directory.Directory{Nodes: r.directory.Nodes, Groups: groups}).MustWait(c)
}

// movingGroups returns the groups whose moves have begun or are proposed, ascending.
func (r *Reconciler) movingGroups() []*directory.Group {
	groups := []*directory.Group{}
	for _, p := range r.proposed {
		next := *p.group
		next.From, next.Replicas, next.Small = next.Replicas, p.change.Replicas, p.change.Small
		next.Stalled, groups = false, append(groups, &next)
	}
	for _, g := range r.unsettled {
		if g.From != nil {
			groups = append(groups, g)
		}
	}
	slices.SortStableFunc(groups, byID)
	return slices.CompactFunc(groups, func(a, b *directory.Group) bool { return a.ID == b.ID })
}

func byID(a, b *directory.Group) int { return cmp.Compare(a.ID, b.ID) }
