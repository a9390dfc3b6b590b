package directory

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// plan adds moves. The earlier ones, none of which advances, stay unless they are in the way: those
// of the same groups and those to the drained node are removed from the plan, and one that has
// begun turns back if it leads to that node, or if a new move starts from where it did.
func (d *Directory) plan(c *Change, e *core.Entry) *core.Failure {
	switch {
	case d.IsMoving() && (!c.Strict || d.IsAdvancing()):
		return refusal(CodePending, "moves are under way; wait for them, or cancel them")
	case len(d.Plan)+len(c.Moves) > maxMoves:
		return refusal(CodeInvalid, "%d moves, at most %d", len(d.Plan)+len(c.Moves), maxMoves)
	}
	isPlanned := map[core.GroupID]bool{}
	for _, m := range c.Moves {
		g, f := d.edited(m.Group, Ready)
		if f != nil {
			return refusal(CodeOutdated, "%s", f.Message)
		}
		isPlanned[g.ID] = true
		if m.From != 0 && !slices.Contains(g.Replicas, m.From) {
			d.turnBack(&g, e)
		}
	}
	for _, g := range slices.Clone(d.Groups) {
		if slices.Contains(g.Replicas, c.Node) && !slices.Contains(g.From, c.Node) {
			d.turnBack(g, e)
		}
	}
	isInTheWay := func(m Move) bool { return isPlanned[m.Group] || m.To == c.Node && m.To != 0 }
	d.Plan = slices.Concat(without(d.Plan, isInTheWay), c.Moves)
	d.Planned = len(d.Plan)
	return d.setDraining(c.Node, true)
}

// cancel empties the plan, and cancels the moves in progress that can return to where they began.
func (d *Directory) cancel(c *Change, e *core.Entry) *core.Failure {
	d.Plan, d.Planned = nil, 0
	for _, g := range slices.Clone(d.Groups) {
		d.turnBack(g, e)
	}
	return d.setDraining(c.Node, false)
}

// turnBack cancels the move of a group, if it has one that can return to where it began.
func (d *Directory) turnBack(g *Group, e *core.Entry) {
	if g.IsMoving() && g.From != nil && !g.Cancelled && !d.HasLost(g.From) {
		next := *g
		next.Epoch, next.Changed, next.Cancelled = g.Epoch+1, e.Time, true
		d.set(next)
	}
}

func (d *Directory) stall(c *Change, _ *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	if f != nil {
		return f
	}
	if c.Epoch != g.Epoch || !g.IsMoving() {
		return refusal(CodeOutdated, "machine %s has no move at epoch %d", g.Name, c.Epoch)
	}
	g.Stalled = c.Stalled
	d.set(g)
	return nil
}

// place begins a move. If the group is settled, the move may be its first in the plan.
func (d *Directory) place(c *Change, e *core.Entry) *core.Failure {
	g, f := d.edited(c.Group, Ready)
	if f != nil {
		return f
	}
	if c.Epoch != g.Epoch {
		return refusal(CodeOutdated, "a placement after epoch %d, at epoch %d", c.Epoch, g.Epoch)
	}
	at := slices.IndexFunc(d.Plan, func(m Move) bool { return m.Group == g.ID })
	isRepair := d.HasLost(g.Replicas)
	switch {
	case at >= 0 && (c.Skip || !isRepair):
		d.unplan(at)
	case c.Skip || !isRepair:
		return refusal(CodeOutdated, "the plan has no move of machine %s", g.Name)
	}
	if c.Skip {
		return nil
	}
	if f := d.checkPlacement(&g, c.Replicas, c.Leader); f != nil {
		return f
	}
	if f := d.checkDrains(c, &g, c.Replicas); f != nil && isRepair {
		return f
	}
	if g.IsMoving() && !isRepair || d.MustWait(c) {
		return refusal(CodePending, "machine %s, or one of the nodes, is in another move", g.Name)
	}
	d.begin(g, c, e)
	return nil
}

// begin gives a group the placement of a change.
func (d *Directory) begin(g Group, c *Change, e *core.Entry) {
	g.Epoch, g.Changed, g.From, g.Cancelled, g.Stalled = g.Epoch+1, e.Time, g.Replicas, false, false
	g.Replicas, g.Leader, g.Holders = c.Replicas, c.Leader, union(g.Holders, c.Replicas...)
	g.Small = c.Small
	d.set(g)
}

// HasLost reports whether one of the nodes was removed from the cluster.
func (d *Directory) HasLost(ids []core.NodeID) bool { return slices.ContainsFunc(ids, d.lacks) }

// HasMajority reports whether a majority of the nodes answers.
func (d *Directory) HasMajority(ids []core.NodeID) bool {
	up := 0
	for _, id := range ids {
		if n, ok := d.Node(id); ok && !n.Down {
			up++
		}
	}
	return 2*up > len(ids)
}

// IsBusy reports whether a node that would gain or lose a replica of a group does so in the move of
// another group. A move that is Small, is Stalled or has no majority does not count.
func (d *Directory) IsBusy(id core.GroupID, from, to []core.NodeID) bool {
	return d.mostMoves(id, from, to, false) > 0
}

// MustWait reports whether the move that a change begins has to wait for other moves. A node takes
// part in MaxSmallMoves that are Small, and in one other. The group of the change must exist.
func (d *Directory) MustWait(c *Change) bool {
	from := d.Group(c.Group).Replicas
	if c.Small {
		return d.mostMoves(c.Group, from, c.Replicas, true) >= MaxSmallMoves
	}
	return d.IsBusy(c.Group, from, c.Replicas)
}

// mostMoves returns the highest number of moves of other groups, Small or not, among the nodes that
// would gain or lose a replica of a group.
func (d *Directory) mostMoves(id core.GroupID, from, to []core.NodeID, small bool) (most int) {
	for _, n := range union(from, to...) {
		if slices.Contains(from, n) == slices.Contains(to, n) || d.lacks(n) {
			continue
		}
		moves := 0
		for _, g := range d.Groups {
			if g.From != nil && g.ID != id && g.Small == small && !g.Stalled &&
				slices.Contains(g.From, n) != slices.Contains(g.Replicas, n) && d.HasMajority(g.From) {
				moves++
			}
		}
		most = max(most, moves)
	}
	return most
}

// lacks reports whether a node is not in the directory.
func (d *Directory) lacks(id core.NodeID) bool {
	_, found := d.nodeAt(id)
	return !found
}

// checkPlacement refuses replicas that a group cannot have.
func (d *Directory) checkPlacement(g *Group, ids []core.NodeID, leader core.NodeID) *core.Failure {
	if len(ids) > core.MaxMembers || !slices.Equal(ids, union(ids)) || !slices.Contains(ids, leader) {
		return refusal(CodeInvalid, "the replicas %v must ascend and include the leader", ids)
	}
	for _, id := range ids {
		if _, isRemoved := g.Removal(id); isRemoved {
			return refusal(CodePending, "node %d has yet to delete its replica of %s", id, g.Name)
		}
		if d.lacks(id) {
			return refusal(CodeOutdated, "the directory has no node %d", id)
		}
	}
	return nil
}

// checkDrains refuses a Strict change that gives a drained node a replica of a group.
func (d *Directory) checkDrains(c *Change, g *Group, ids []core.NodeID) *core.Failure {
	for _, id := range ids {
		if n, _ := d.Node(id); c.Strict && n.Draining && !slices.Contains(g.Holders, id) {
			return refusal(CodeOutdated, "node %d was drained meanwhile", id)
		}
	}
	return nil
}
