package reconcile

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// The leader of core.DefaultGroup moves the replicas off a node that is gone. The change depends on
// the group:
//
//	settled                      OpMove to another node
//	settled, with planned moves  those begin first, ahead of the rest of the plan
//	in a move that can end       none until it has ended
//	in a move to that node       OpPlan, which turns the move back
//	likewise, with no way back   OpAdopt, which gives the move another target
//	in another move that stalls  OpAdopt too
//
// OpAdopt is the only change that places a group during its move, unless a node was removed. The
// move then has no From: it cannot be cancelled, and later moves do not wait for it.

// healing is the result of the last round.
type healing struct {
	nodes     []core.SilentNode    // without the times
	directory *directory.Directory // that the round has read
	next      core.Instant         // when the next round is due, unless the directory changes
}

// round is one look at all groups with a replica on a node that is down.
type round struct {
	*Reconciler
	planned     map[core.GroupID]directory.Move // the first of each group
	isAdvancing bool                            // directory.Directory.IsAdvancing

	back       []directory.Move // see wayBack
	starts     int
	lacksFacts bool
}

// heal runs a round if one is due.
func (r *Reconciler) heal() {
	d := r.directory
	if d == r.healing.directory && r.now < r.healing.next {
		return
	}
	r.healing.directory, r.healing.next = d, r.now+askTime
	nodes := r.downNodes()
	if len(nodes) == 0 {
		r.healing.nodes = nil
		return
	}
	o := round{Reconciler: r, planned: map[core.GroupID]directory.Move{}}
	o.isAdvancing = d.IsAdvancing()
	for _, m := range slices.Backward(d.Plan) {
		o.planned[m.Group] = m
	}
	for _, g := range d.Groups {
		for i := range nodes {
			n := &nodes[i]
			holds := slices.Contains(g.Replicas, n.Node) || slices.Contains(g.From, n.Node)
			if holds && g.State == directory.Ready {
				tally(n, g, o.healReplica(g, n.Node))
			}
		}
	}
	if len(o.back) > 0 {
		r.change(task{kind: coordinating}, directory.Change{Op: directory.OpPlan, Moves: o.back})
	}
	if o.lacksFacts {
		r.healing.next = r.now
	} else {
		r.healing.nodes = nodes
	}
}

// healReplica takes the next step for the replica of a group on a node that is down. It returns the
// cause of core.StuckReplicas if there is no step, even once the node is gone.
func (o *round) healReplica(g *directory.Group, id core.NodeID) (cause string) {
	d := o.directory
	m, isPlanned := o.planned[g.ID]
	hasMajority := o.hasMajority(g)
	switch {
	case !o.heals():
	case !hasMajority && len(g.Holders) == 1:
		return core.StuckSingle
	case !hasMajority:
		return core.StuckNoMajority
	case d.HasLost(g.Replicas): // repair comes first
	case g.IsMoving():
		return o.healMove(g, id)
	case !isPlanned:
		return o.replace(g, id, directory.OpMove)
	case o.mayBegin(g, id) && o.startPlanned(g, m) && !o.mayPlace(g):
		o.starts++
	}
	return ""
}

// hasMajority reports whether a majority of a group answers, before or after its move.
func (r *Reconciler) hasMajority(g *directory.Group) bool {
	return r.directory.HasMajority(g.Replicas) || r.directory.HasMajority(g.From)
}

// healMove is healReplica for a group that moves.
func (o *round) healMove(g *directory.Group, id core.NodeID) (cause string) {
	holdsUpShrinking := shrinks(g) && slices.Contains(g.Replicas, id)
	arrivals := o.arrivals(g)
	if !holdsUpShrinking && !slices.Contains(arrivals, id) {
		// After a recovery, From may differ from the voters, so any replica may hold up a stalled move.
		mayHoldUp := g.Stalled && !g.Cancelled && slices.Contains(g.Replicas, id)
		if mayHoldUp && !slices.ContainsFunc(arrivals, o.isSilent) {
			return o.replace(g, id, directory.OpAdopt)
		}
		return ""
	}
	back, hasWayBack := o.wayBack(g, id)
	switch {
	case !hasWayBack:
	case !o.isAdvancing:
		if o.isGone(id) && o.mayPlace(g) {
			o.back = append(o.back, back)
		}
		return ""
	case !slices.ContainsFunc(g.From, o.isGone): // the group can wait for the other moves
		return ""
	}
	return o.replace(g, id, directory.OpAdopt)
}

// wayBack returns the move of a group to a node, if it can be turned back. Planning it again does
// that, while no move advances; startPlanned then drops it. A move to more replicas has no way
// back, because some of the new ones may vote already.
func (o *round) wayBack(g *directory.Group, to core.NodeID) (directory.Move, bool) {
	leaving, grows := except(g.From, g.Replicas), len(g.From) < len(g.Replicas)
	if len(leaving) == 0 || grows || o.directory.HasLost(g.From) {
		return directory.Move{}, false
	}
	return directory.Move{Group: g.ID, From: leaving[0], To: to, Leader: g.Leader}, true
}

// replace gives a group another node in place of one that is gone, by OpMove or OpAdopt.
func (o *round) replace(g *directory.Group, id core.NodeID, op directory.Op) (cause string) {
	if !o.hasFacts() {
		o.lacksFacts = true
		return ""
	}
	if len(g.Replicas) == 1 {
		return core.StuckSingle
	}
	if _, isMeasured := o.facts.Needs[g.ID]; !isMeasured || !o.mayPlace(g) {
		return ""
	}
	on, leader, cause := o.room().Replace(g, id, o.isSilent)
	if cause != "" || !o.mayBegin(g, id) {
		return cause
	}
	c := o.placing(g, on, leader)
	c.Op = op
	if op == directory.OpAdopt {
		c.Epoch++ // the directory refuses it after any other placement
	}
	if !o.mustWait(g, &c) {
		o.config.Log.Info("replacing the replica of a silent node", "machine", g.Name, "from", id,
			"replicas", on)
		o.place(g, c)
		o.starts++
	}
	return ""
}

// mayBegin reports whether this round may place a group because of a node.
func (o *round) mayBegin(g *directory.Group, id core.NodeID) bool {
	return o.isGone(id) && o.mayPlace(g) && o.starts < maxStarts
}
