package placement

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core/directory"
)

// findSuccessors marks the nodes that can replace one that is drained: those with about as much
// memory or more, and no machine of their own but a small default. The machines of the drain are no
// worse off there than they were.
//
// The directory does not record where a replica came from. So once the drain has begun, a machine
// is taken to have come with it if it has ever moved and is not on the drained node. Nor does a
// negligible one count then, or the creation of an empty machine would end the replacement.
func (l *layout) findSuccessors(d *directory.Directory, from *node) {
	limit := l.memoryLimitOf(from)
	for _, n := range l.nodes {
		isOwn := func(g *directory.Group) bool {
			hasCome := g.Epoch > 1 && !slices.Contains(g.Replicas, from.ID)
			isNegligible := l.needs[g.ID].Memory <= n.MemoryLimit/negligibleShare
			return g.State != directory.Dropped && slices.Contains(g.Replicas, n.ID) &&
				!(from.Draining && (hasCome || isNegligible))
		}
		isOfOther := func(m directory.Move) bool { return m.To == n.ID && m.From != from.ID }
		n.isSuccessor = n.MemoryLimit >= limit-limit/equalShare && n.hasSmallDefault() &&
			!slices.ContainsFunc(d.Groups, isOwn) && !slices.ContainsFunc(d.Plan, isOfOther)
	}
}

// memoryLimitOf returns that of a node or, if that is unknown, the least of the nodes that share a
// machine with it. Zero: unknown.
func (l *layout) memoryLimitOf(n *node) (least int64) {
	if n.MemoryLimit > 0 {
		return n.MemoryLimit
	}
	for _, g := range l.groups {
		for _, peer := range g.on {
			if limit := peer.MemoryLimit; limit > 0 && slices.Contains(g.on, n) {
				least = min(cmp.Or(least, limit), limit)
			}
		}
	}
	return least
}
