// Package placement decides on which nodes the replicas and the leaders of machines are to be. Its
// functions are pure. Their aims are, in this order: nodes with the services that a machine calls,
// nodes with space and memory to spare, the replicas of a machine in different zones, nodes
// that have answered, even loads (load.go), even numbers of leaders, and few moves.
//
// A node gets no replica while it is down, is drained, lacks the room or a library for it, or has
// directory.MaxNodeReplicas. room.go says what room is. A node without a zone shares its zone with
// no other.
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
	needs  map[core.GroupID]Need
}

type node struct {
	directory.Node
	Offer             // less the replicas that it is to get
	hasAnswered       bool
	replicas, leaders int
	weight, size      int64 // of its load; see load.go
	leaving           int64 // the memory of the replicas that this placement takes from it

	tenants     tenants
	expected    Share // what the replicas that it is to get have changed in Offer
	isSuccessor bool  // it replaces the node that is being drained
}

type group struct {
	*directory.Group
	on     []*node // its replicas, without those on nodes that were removed
	leader *node   // nil: it was removed
	need   Need
}

// newLayout returns the placement in a directory. Groups that are not Ready only count.
func newLayout(d *directory.Directory, f Facts) *layout {
	l := &layout{needs: f.Needs}
	for _, n := range d.Nodes {
		offer, ok := f.Offers[n.ID]
		l.nodes = append(l.nodes, &node{
			Node: n, Offer: offer, hasAnswered: ok, tenants: tenantsOf(d, offer),
		})
	}
	for _, from := range d.Groups {
		if from.State == directory.Dropped {
			continue
		}
		if from.Cancelled {
			from = turnedBack(from)
		}
		g := &group{need: f.Needs[from.ID]}
		l.assign(g, from)
		g.expectReplicas()
		if from.State == directory.Ready && len(g.on) == len(from.Replicas) {
			l.groups = append(l.groups, g)
		}
	}
	l.completeLoads()
	l.expectUnplaced(d, f)
	return l
}

// assign replaces the placement of a group by one from the directory.
func (l *layout) assign(g *group, from *directory.Group) {
	g.count(-1)
	g.Group, g.on, g.leader = from, l.among(from.Replicas), l.node(from.Leader)
	g.count(1)
}

// count adds the replicas and the leader of a group to the numbers of their nodes, so many times.
func (g *group) count(times int) {
	for _, n := range g.on {
		n.count(g.need, times)
	}
	if g.leader != nil {
		g.leader.leaders += times
	}
}

// count adds a replica to the number and the load of a node, so many times.
func (n *node) count(need Need, times int) {
	n.replicas, n.weight = n.replicas+times, n.weight+int64(times)*need.weight()
}

// turnedBack returns a group as it is once its move has returned to where it began.
func turnedBack(g *directory.Group) *directory.Group {
	back := *g
	back.Replicas = g.From
	if !slices.Contains(g.From, g.Leader) {
		back.Leader = g.From[0]
	}
	return &back
}

// node returns a node, or nil.
func (l *layout) node(id core.NodeID) *node {
	if at := slices.IndexFunc(l.nodes, func(n *node) bool { return n.ID == id }); at >= 0 {
		return l.nodes[at]
	}
	return nil
}

// among returns those of some nodes that are members.
func (l *layout) among(ids []core.NodeID) []*node {
	nodes := make([]*node, 0, len(ids))
	for _, id := range ids {
		if n := l.node(id); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// removals returns the nodes that cannot join a group until they have deleted their replica.
func (l *layout) removals(g *directory.Group) (nodes []*node) {
	for _, r := range g.Removed {
		if n := l.node(r.Node); n != nil {
			nodes = append(nodes, n)
		}
	}
	return nodes
}

// canTake reports whether a node may get another replica.
func (n *node) canTake(need Need) bool {
	_, lacks := n.missing(need)
	return !n.Down && !n.Draining && n.replicas < directory.MaxNodeReplicas && n.fits(need) && !lacks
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
// leaving; nil: none. It is not among barred.
func (l *layout) best(others []*node, except *node, need Need, barred ...*node) (best *node) {
	for _, n := range l.nodes {
		if !n.canTake(need) || slices.Contains(others, n) || slices.Contains(barred, n) {
			continue
		}
		if best == nil || cmp.Or(n.lack(need)-best.lack(need),
			rank(n.crowds(need))-rank(best.crowds(need)),
			rank(n.isShort(need))-rank(best.isShort(need)),
			neighbours(n, others, except)-neighbours(best, others, except),
			rank(best.hasAnswered)-rank(n.hasAnswered),
			cmp.Compare(n.load(need.weight()), best.load(need.weight()))) < 0 {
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
func New(
	d *directory.Directory, f Facts, replicas int, need Need,
) ([]core.NodeID, core.NodeID, error) {
	if err := checkReplicas(replicas); err != nil {
		return nil, 0, err
	}
	l := newLayout(d, f)
	l.expect(d.Plan)
	need.isNew = !need.IsRebuilt
	return l.fill(new(directory.Group), nil, replicas, need)
}

func checkReplicas(n int) error {
	if n < 0 || n > directory.MaxReplicas || n%2 == 0 {
		return fmt.Errorf("a machine has an odd number of replicas from 1 to %d, got %d",
			directory.MaxReplicas, n)
	}
	return nil
}

// fill adds nodes to on until a group has enough. It keeps the leader if that is among them.
func (l *layout) fill(
	g *directory.Group, on []*node, want int, need Need,
) ([]core.NodeID, core.NodeID, error) {
	leader, barred := g.Leader, l.removals(g)
	for len(on) < want {
		n := l.best(on, nil, need, barred...)
		if n == nil {
			return nil, 0, l.shortage(on, barred, want, need)
		}
		on = append(on, n)
	}
	var ids []core.NodeID
	for _, n := range on {
		ids = append(ids, n.ID)
	}
	slices.Sort(ids)
	if !slices.Contains(ids, leader) {
		leader = bestLeader(on, need).ID
	}
	return ids, leader, nil
}

// shortage returns why no node besides on and barred can take a replica.
func (l *layout) shortage(on, barred []*node, want int, need Need) error {
	var full []*node
	var clauses string
	for _, n := range l.nodes {
		switch library, lacks := n.missing(need); {
		case !n.canTake(Need{}) || slices.Contains(on, n) || slices.Contains(barred, n):
		case lacks:
			clauses += fmt.Sprintf(", besides node %d, which is %s", n.ID, without(library))
		default:
			full = append(full, n)
		}
	}
	if len(full) > 0 {
		return fmt.Errorf("the nodes have free capacity for %d of %d replicas%s. Each needs %s; or add "+
			"a node",
			len(on), want, clauses, explain(full, need))
	}
	return fmt.Errorf("%d replicas need as many nodes that answer, are not drained and have fewer "+
		"than %d replicas; there are %d%s", want, directory.MaxNodeReplicas, len(on), clauses)
}

func without(l core.LibraryStatus) string {
	return fmt.Sprintf("not known to have the library %s v%d with the hash %s", l.Name, l.Version,
		l.Hash)
}

// bestLeader returns the best leader among some nodes. Only the leader calls services.
func bestLeader(among []*node, need Need) *node {
	return slices.MinFunc(among, func(a, b *node) int {
		return cmp.Or(rank(a.Down || a.Draining)-rank(b.Down || b.Draining), a.lack(need)-b.lack(need),
			rank(a.isShort(Need{}))-rank(b.isShort(Need{})), a.leaders-b.leaders, cmp.Compare(a.ID, b.ID))
	})
}

// leaderCost is the number of leaders of a node, or more than any if it should have none.
func (n *node) leaderCost() int {
	if n.Down || n.Draining {
		return directory.MaxGroups + n.leaders
	}
	return n.leaders
}
