package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Resize returns the nodes and the leader for a group with more or fewer replicas. All its nodes
// must be in the directory. It only adds nodes, or only removes some. Replicas that the group
// wants are rebuilt; see room.go.
func Resize(
	d *directory.Directory, f Facts, g *directory.Group, replicas int,
) ([]core.NodeID, core.NodeID, error) {
	if err := checkReplicas(replicas); err != nil {
		return nil, 0, err
	}
	l, need := newLayout(d, f), f.Needs[g.ID]
	need.IsRebuilt = replicas <= g.Wanted
	l.expect(d.Plan)
	stay := l.among(g.Replicas)
	for len(stay) > replicas {
		stay = slices.DeleteFunc(stay, is(leastWanted(stay, g.Leader, need)))
	}
	if len(g.Replicas) > replicas && slices.ContainsFunc(stay, func(n *node) bool { return n.Down }) {
		return nil, 0, fmt.Errorf("fewer than %d of the nodes %v answer; start the others first",
			replicas, g.Replicas)
	}
	return l.fill(g, stay, replicas, need)
}

// MoveTo returns the nodes, ascending, and the leader for a group that an operator moves to some
// nodes. It fails if a node is new to the group and cannot take it. A node that is down may keep
// its replica, unless the group gets fewer. Added replicas that the group wants are rebuilt; see
// room.go.
func MoveTo(
	d *directory.Directory, f Facts, g *directory.Group, ids []core.NodeID,
) ([]core.NodeID, core.NodeID, error) {
	l, need := newLayout(d, f), f.Needs[g.ID]
	need.IsRebuilt = len(g.Replicas) < len(ids) && len(ids) <= g.Wanted
	l.expect(d.Plan)
	if !d.HasMajority(g.Replicas) {
		return nil, 0, fmt.Errorf("no majority of its nodes %v answers; start them, or see "+
			"tidelock cluster why", g.Replicas)
	}
	checked := ids
	if len(ids) >= len(g.Replicas) {
		checked = slices.DeleteFunc(slices.Clone(ids), func(id core.NodeID) bool {
			return slices.Contains(g.Replicas, id) && l.node(id) != nil
		})
	}
	for _, id := range checked {
		if err := l.checkTarget(g, id, need); err != nil {
			return nil, 0, err
		}
	}
	on, leader := l.among(ids), l.node(g.Leader)
	best := bestLeader(on, need)
	if !slices.Contains(on, leader) || best.lack(need) < leader.lack(need) {
		leader = best
	}
	return slices.Sorted(slices.Values(ids)), leader.ID, nil
}

// checkTarget returns why a group cannot be moved to a node, or stay there.
func (l *layout) checkTarget(g *directory.Group, id core.NodeID, need Need) error {
	n := l.node(id)
	switch {
	case n == nil:
		return fmt.Errorf("node %d is not a member, or has never run", id)
	case n.Down:
		return fmt.Errorf("node %d is down", id)
	case slices.Contains(g.Replicas, id):
		return nil
	case !n.hasAnswered:
		return fmt.Errorf("node %d does not answer", id)
	case n.Draining:
		return fmt.Errorf("node %d is drained; tidelock cluster drain %[1]d --cancel ends that", id)
	case n.replicas >= directory.MaxNodeReplicas:
		return fmt.Errorf("node %d has %d replicas already", id, directory.MaxNodeReplicas)
	}
	if library, lacks := n.missing(need); lacks {
		return fmt.Errorf("node %d is %s", id, without(library))
	}
	return n.checkRoom(need)
}

// leastWanted returns the replica to give up first: one that is down, has not answered, is drained,
// lacks a service or space, shares its zone, does not lead, or is on a node with a high load.
func leastWanted(on []*node, leader core.NodeID, need Need) *node {
	return slices.MaxFunc(on, func(a, b *node) int {
		return cmp.Or(rank(a.Down)-rank(b.Down), rank(b.hasAnswered)-rank(a.hasAnswered),
			rank(a.Draining)-rank(b.Draining),
			a.lack(need)-b.lack(need), rank(a.isShort(Need{}))-rank(b.isShort(Need{})),
			neighbours(a, on, nil)-neighbours(b, on, nil), rank(b.ID == leader)-rank(a.ID == leader),
			byLoad(a, b), cmp.Compare(a.ID, b.ID))
	})
}

func rank(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

func is(n *node) func(*node) bool { return func(other *node) bool { return other == n } }
