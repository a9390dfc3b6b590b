package directory

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

func (d *Directory) plan(c *Change, _ *core.Entry) *core.Failure {
	switch {
	case d.IsMoving():
		return refusal(CodePending, "moves are under way; wait for them, or cancel them")
	case len(c.Moves) > maxMoves:
		return refusal(CodeInvalid, "%d moves, at most %d", len(c.Moves), maxMoves)
	}
	for _, m := range c.Moves {
		if _, f := d.edited(m.Group, Ready); f != nil {
			return refusal(CodeOutdated, "%s", f.Message)
		}
	}
	d.Plan, d.Planned = c.Moves, len(c.Moves)
	return d.setDraining(c.Node, true)
}

// cancel empties the plan, and cancels the moves in progress that can return to where they began.
func (d *Directory) cancel(c *Change, e *core.Entry) *core.Failure {
	d.Plan, d.Planned = nil, 0
	for _, g := range slices.Clone(d.Groups) {
		if g.IsMoving() && g.From != nil && !g.Cancelled && !d.HasLost(g.From) {
			next := *g
			next.Epoch, next.Changed, next.Cancelled = g.Epoch+1, e.Time, true
			d.set(next)
		}
	}
	return d.setDraining(c.Node, false)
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
		d.Plan = slices.Delete(slices.Clone(d.Plan), at, at+1)
	case c.Skip || !isRepair:
		return refusal(CodeOutdated, "the plan has no move of machine %s", g.Name)
	}
	if c.Skip {
		return nil
	}
	if f := d.checkPlacement(&g, c.Replicas, c.Leader); f != nil {
		return f
	}
	if g.IsMoving() && !isRepair || d.IsBusy(g.ID, g.Replicas, c.Replicas) {
		return refusal(CodePending, "machine %s, or one of the nodes, is in another move", g.Name)
	}
	d.begin(g, c, e)
	return nil
}

// begin gives a group the placement of a change.
func (d *Directory) begin(g Group, c *Change, e *core.Entry) {
	g.Epoch, g.Changed, g.From, g.Cancelled = g.Epoch+1, e.Time, g.Replicas, false
	g.Replicas, g.Leader, g.Holders = c.Replicas, c.Leader, union(g.Holders, c.Replicas...)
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
// another group. A move without a majority makes no progress, and does not count.
func (d *Directory) IsBusy(id core.GroupID, from, to []core.NodeID) bool {
	for _, n := range union(from, to...) {
		if slices.Contains(from, n) == slices.Contains(to, n) || d.lacks(n) {
			continue
		}
		for _, g := range d.Groups {
			if g.From != nil && g.ID != id && d.HasMajority(g.From) &&
				slices.Contains(g.From, n) != slices.Contains(g.Replicas, n) {
				return true
			}
		}
	}
	return false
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
