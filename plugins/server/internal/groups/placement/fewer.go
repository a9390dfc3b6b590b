package placement

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// LacksOne reports whether a group was placed by NewOrFewer, and has yet to get its last replica.
func LacksOne(g *directory.Group) bool {
	return g.Wanted == len(g.Replicas)+1 && !g.WantedLater
}

// Grows reports whether a group is to get further replicas, as soon as nodes can take them all.
func Grows(d *directory.Directory, g *directory.Group) bool {
	if len(g.Replicas) >= g.Wanted {
		return false
	}
	undrained := 0
	for _, n := range d.Nodes {
		undrained += rank(!n.Draining)
	}
	return !g.WantedLater || undrained >= g.Wanted
}

// NewOrFewer is New, but leaves out one replica if only a node that is down, has not answered
// or is nearly out of memory could take it. The majority of 2n replicas is that of 2n+1, so each
// write is on as many nodes as with all replicas. That does not hold with two replicas fewer.
func NewOrFewer(
	d *directory.Directory, f Facts, replicas int, need Need,
) ([]core.NodeID, core.NodeID, error) {
	isAbsent := func(n directory.Node) bool {
		o, hasAnswered := f.Offers[n.ID]
		return !n.Draining && (n.Down || !hasAnswered || o.isNearlyOutOfMemory())
	}
	if replicas < 3 || checkReplicas(replicas) != nil || !slices.ContainsFunc(d.Nodes, isAbsent) {
		return New(d, f, replicas, need)
	}
	l, mayGrow := newLayout(d, f), false
	l.expect(d.Plan)
	for _, n := range l.nodes {
		if isAbsent(n.Node) {
			n.Down, mayGrow = true, mayGrow || n.replicas < directory.MaxNodeReplicas
		}
	}
	need.isNew = !need.IsRebuilt
	on, leader, err := l.fill(new(directory.Group), nil, replicas-1, need)
	if err != nil || !mayGrow || l.best(l.among(on), nil, need) != nil {
		return New(d, f, replicas, need)
	}
	return on, leader, nil
}
