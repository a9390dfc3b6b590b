// Package placement decides on which nodes the replicas and the leaders of machines are to be. Its
// functions are pure. Their aims are, in this order: the replicas of a machine in different zones,
// even numbers of replicas, even numbers of leaders, and few moves.
//
// A node gets no replica while it is down, is drained, or has directory.MaxNodeReplicas. A node
// without a zone shares its zone with no other.
package placement

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// layout is a placement that is being changed.
type layout struct {
	nodes  []*node // ascending
	groups []*group
}

type node struct {
	directory.Node
	replicas, leaders int
}

type group struct {
	*directory.Group
	on     []*node // its replicas, without those on nodes that were removed
	leader *node   // nil: it was removed
}

// newLayout returns the placement in a directory. Groups that are not Ready only count.
func newLayout(d *directory.Directory) *layout {
	l := new(layout)
	for _, n := range d.Nodes {
		l.nodes = append(l.nodes, &node{Node: n})
	}
	for _, from := range d.Groups {
		if from.State == directory.Dropped {
			continue
		}
		g := &group{Group: from, leader: l.node(from.Leader)}
		for _, id := range from.Replicas {
			if n := l.node(id); n != nil {
				g.on = append(g.on, n)
				n.replicas++
			}
		}
		if g.leader != nil {
			g.leader.leaders++
		}
		if from.State == directory.Ready && len(g.on) == len(from.Replicas) {
			l.groups = append(l.groups, g)
		}
	}
	return l
}

// node returns a node, or nil.
func (l *layout) node(id core.NodeID) *node {
	if at := slices.IndexFunc(l.nodes, func(n *node) bool { return n.ID == id }); at >= 0 {
		return l.nodes[at]
	}
	return nil
}

func (n *node) hasRoom() bool {
	return !n.Down && !n.Draining && n.replicas < directory.MaxNodeReplicas
}

// neighbours counts the nodes in the zone of n, apart from n and except.
func neighbours(n *node, among []*node, except *node) (count int) {
	for _, other := range among {
		if other != n && other != except && n.Zone != "" && other.Zone == n.Zone {
			count++
		}
	}
	return count
}

// best returns the best node for one more replica in addition to others, from which except is
// leaving; nil: none.
func (l *layout) best(others []*node, except *node) (best *node) {
	for _, n := range l.nodes {
		if !n.hasRoom() || slices.Contains(others, n) {
			continue
		}
		if best == nil || cmp.Or(neighbours(n, others, except)-neighbours(best, others, except),
			n.replicas-best.replicas) < 0 {
			best = n
		}
	}
	return best
}

// DefaultReplicas returns the number of replicas of a machine in a cluster of this many nodes: 3,
// or else 1.
func DefaultReplicas(nodes int) int {
	if nodes < 3 {
		return 1
	}
	return 3
}

// New returns the nodes and the leader of a new machine.
func New(d *directory.Directory, replicas int) ([]core.NodeID, core.NodeID, error) {
	if err := checkReplicas(replicas); err != nil {
		return nil, 0, err
	}
	return newLayout(d).fill(nil, replicas, 0)
}

func checkReplicas(n int) error {
	if n < 0 || n > directory.MaxReplicas || n%2 == 0 {
		return fmt.Errorf("a machine has an odd number of replicas from 1 to %d, got %d",
			directory.MaxReplicas, n)
	}
	return nil
}

// Repair returns the nodes and the leader for a group with replicas on nodes that were removed.
func Repair(d *directory.Directory, g *directory.Group) ([]core.NodeID, core.NodeID, error) {
	l := newLayout(d)
	return l.fill(l.keep(g), len(g.Replicas), g.Leader)
}

// keep returns the nodes of a group that are members, and excludes those that cannot join it.
func (l *layout) keep(g *directory.Group) (stay []*node) {
	for _, id := range g.Replicas {
		if n := l.node(id); n != nil {
			stay = append(stay, n)
		}
	}
	for _, r := range g.Removed {
		if n := l.node(r.Node); n != nil {
			n.Draining = true // until it has deleted its replica
		}
	}
	return stay
}

// fill adds nodes until there are enough. It keeps the leader if that is among them.
func (l *layout) fill(
	on []*node, want int, leader core.NodeID,
) ([]core.NodeID, core.NodeID, error) {
	for len(on) < want {
		n := l.best(on, nil)
		if n == nil {
			return nil, 0, fmt.Errorf("%d replicas need as many nodes that answer, are not drained and "+
				"have fewer than %d replicas; there are %d", want, directory.MaxNodeReplicas, len(on))
		}
		on = append(on, n)
	}
	var ids []core.NodeID
	for _, n := range on {
		ids = append(ids, n.ID)
	}
	if slices.Sort(ids); !slices.Contains(ids, leader) {
		leader = fewestLeaders(on).ID
	}
	return ids, leader, nil
}

// fewestLeaders returns the best leader among some nodes.
func fewestLeaders(among []*node) *node {
	return slices.MinFunc(among, func(a, b *node) int {
		return cmp.Or(a.leaderCost()-b.leaderCost(), cmp.Compare(a.ID, b.ID))
	})
}

// leaderCost is the number of leaders of a node, or more than any if it should have none.
func (n *node) leaderCost() int {
	if n.Down || n.Draining {
		return directory.MaxGroups + n.leaders
	}
	return n.leaders
}
