package placement

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Replace returns the nodes and the leader for a group without its replica on a node that is down,
// or else the cause of core.StuckReplicas. That node may return, so no machine stops growing for
// the new replica, and no zone gains a majority. All nodes of the group must be in the directory.
func (s *Starts) Replace(
	g *directory.Group, down core.NodeID, isSilent func(core.NodeID) bool,
) (ids []core.NodeID, leader core.NodeID, cause string) {
	l := s.layout
	s.markSuccessors(nil, nil)
	from, on, need := l.node(down), l.among(g.Replicas), l.needs[g.ID]
	var barred []*node
	for _, test := range []struct {
		cause string
		bars  func(*node) bool
	}{
		{core.StuckNoNode, func(n *node) bool {
			_, mustDelete := g.Removal(n.ID)
			return n.Down || n.Draining || isSilent(n.ID) || mustDelete || slices.Contains(g.Holders, n.ID)
		}},
		{core.StuckZone, func(n *node) bool { return gainsMajority(n, on, from) }},
		{core.StuckNoLibrary, func(n *node) bool { _, lacks := n.missing(need); return lacks }},
	} {
		for _, n := range l.nodes {
			if test.bars(n) && !slices.Contains(barred, n) {
				barred = append(barred, n)
			}
		}
		if len(barred) == len(l.nodes) {
			return nil, 0, test.cause
		}
	}
	to := l.best(on, from, need, barred...)
	if to == nil {
		return nil, 0, core.StuckNoRoom
	}
	ids, leader = slices.Clone(g.Replicas), g.Leader
	ids[slices.Index(ids, down)] = to.ID
	slices.Sort(ids)
	if leader == down { // not the new node: a transfer to it would delay the removal of the old one
		leader = bestLeader(slices.DeleteFunc(on, is(from)), need).ID
	}
	return ids, leader, ""
}

// gainsMajority reports whether the zone of n would get a majority of the replicas on some nodes,
// which it does not have yet, if n took the place of from.
func gainsMajority(n *node, on []*node, from *node) bool {
	had, gets := neighbours(n, on, nil), neighbours(n, on, from)+1
	return 2*had <= len(on) && 2*gets > len(on)
}
