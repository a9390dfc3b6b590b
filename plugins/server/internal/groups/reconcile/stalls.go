package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// watchMoves records in the directory which moves cannot end now, so that they hold up no others.
func (r *Reconciler) watchMoves() {
	for id := range r.advanced {
		if g := r.directory.Group(id); g == nil || !g.IsMoving() {
			delete(r.advanced, id)
		}
	}
	for _, g := range r.unsettled {
		if g.IsMoving() {
			r.watchMove(g)
		}
	}
}

// watchMove stalls a move at once if nodes that it needs are down, and otherwise once the leader of
// its group has not confirmed for downTime that it can go on.
func (r *Reconciler) watchMove(g *directory.Group) {
	d, arrivals := r.directory, r.arrivals(g)
	isDown := func(id core.NodeID) bool { n, _ := d.Node(id); return n.Down }
	lacksMajority := g.From != nil && !d.HasMajority(g.From)
	cannotShrink := shrinks(g) && slices.ContainsFunc(g.Replicas, r.isGone)
	since, isKnown := r.advanced[g.ID]
	switch {
	case slices.ContainsFunc(arrivals, isDown) || lacksMajority || cannotShrink:
		r.stall(g, true)
	case !isKnown:
		r.advanced[g.ID] = r.now
	case r.now-since >= askTime:
		r.askLeader(g.ID, func(s *core.GroupStatus) {
			isAbsent := func(id core.NodeID) bool {
				m, _ := member(s, id)
				return id != s.Leader && (!m.Alive || m.Barred)
			}
			if s.Leader != 0 && !slices.ContainsFunc(arrivals, isAbsent) {
				r.advanced[g.ID] = r.now
				r.stall(g, false)
			} else if r.now-since >= downTime {
				r.stall(g, true)
			}
		})
	}
}

// arrivals returns the nodes that may have to get a vote before a move can end. A repair during the
// move replaces From, and OpAdopt clears it, so healing then takes any replica for a new one.
func (r *Reconciler) arrivals(g *directory.Group) []core.NodeID {
	switch isPlacedAgain := g.Epoch > g.Settled+1; {
	case g.Cancelled:
		return nil
	case isPlacedAgain && r.heals():
		return g.Replicas
	case g.From == nil:
		return nil
	}
	return except(g.Replicas, g.From)
}

func (r *Reconciler) stall(g *directory.Group, is bool) {
	if g.Stalled != is {
		r.change(task{kind: coordinating, group: g.ID},
			directory.Change{Op: directory.OpStall, Group: g.ID, Epoch: g.Epoch, Stalled: is})
	}
}

// shrinks reports whether a move leaves a group with fewer replicas. Such a move waits while one
// that stays is down.
func shrinks(g *directory.Group) bool { return len(g.From) > len(g.Replicas) && !g.Cancelled }
