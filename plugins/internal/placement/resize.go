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
	stay := l.keep(g)
	for len(stay) > replicas {
		stay = slices.DeleteFunc(stay, is(leastWanted(stay, g.Leader, need)))
	}
	if len(g.Replicas) > replicas && slices.ContainsFunc(stay, func(n *node) bool { return n.Down }) {
		return nil, 0, fmt.Errorf("fewer than %d of the nodes %v answer; start the others first",
			replicas, g.Replicas)
	}
	return l.fill(stay, replicas, g.Leader, need)
}

// leastWanted returns the replica to give up first: one that is down, has not answered, is drained,
// lacks a service or space, shares its zone, does not lead, or is on a node with many replicas.
func leastWanted(on []*node, leader core.NodeID, need Need) *node {
	return slices.MaxFunc(on, func(a, b *node) int {
		return cmp.Or(rank(a.Down)-rank(b.Down), rank(b.hasAnswered)-rank(a.hasAnswered),
			rank(a.Draining)-rank(b.Draining),
			a.lack(need)-b.lack(need), rank(a.isShort(Need{}))-rank(b.isShort(Need{})),
			neighbours(a, on, nil)-neighbours(b, on, nil), rank(b.ID == leader)-rank(a.ID == leader),
			a.replicas-b.replicas, cmp.Compare(a.ID, b.ID))
	})
}

func rank(holds bool) int {
	if holds {
		return 1
	}
	return 0
}

func is(n *node) func(*node) bool { return func(other *node) bool { return other == n } }
