package placement

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// Rebalance returns the moves to an even placement. Replicas on nodes that are down stay, unless
// those are drained. So do those of machines that cannot move now.
func Rebalance(d *directory.Directory, f Facts) []directory.Move {
	l := newLayout(d, f)
	l.groups = slices.DeleteFunc(l.groups, func(g *group) bool {
		return g.Stalled && !l.redirect(d, g, nil) || !d.HasMajority(g.Replicas)
	})
	for _, g := range l.groups {
		for _, from := range slices.Clone(g.on) {
			to := l.best(g.on, from, g.need)
			if to != nil && (from.Draining || from.lack(g.need) > to.lack(g.need) && from.hasAnswered) {
				g.move(from, to)
			}
		}
		for l.separate(g) {
		}
	}
	l.even()
	for _, g := range l.groups {
		if n := bestLeader(g.on, g.need); n.lack(g.need) < g.leader.lack(g.need) {
			g.lead(n)
		}
	}
	for l.evenLeaders() {
	}
	return l.moves()
}

// Drain returns the moves that take all replicas off a node, or an error if one has nowhere to go.
func Drain(d *directory.Directory, f Facts, id core.NodeID) ([]directory.Move, error) {
	l := newLayout(d, f)
	from := l.node(id)
	if from == nil {
		return nil, fmt.Errorf("the cluster has no record of node %d", id)
	}
	l.findSuccessors(d, from)
	from.Draining = true
	l.expect(slices.DeleteFunc(slices.Clone(d.Plan), func(m directory.Move) bool {
		return slices.Contains(d.Group(m.Group).Replicas, id) // vacate plans it again
	}))
	slices.SortStableFunc(l.groups, largestFirst)
	unmovable := from.replicas
	for _, g := range l.groups {
		isOn := slices.Contains(g.on, from)
		if isOn {
			unmovable--
		}
		if g.Stalled && (isOn || slices.Contains(g.From, id)) {
			l.redirect(d, g, from)
		}
		if err := l.vacate(d, g, from); err != nil {
			return nil, err
		}
	}
	moves := l.moves()
	if unmovable > 0 && len(moves) == 0 {
		return nil, fmt.Errorf("node %d has replicas of %d machines that cannot move yet: they are "+
			"being created, or are waiting to replace a replica on a removed node; try again later", id,
			unmovable)
	}
	return moves, nil
}

// largestFirst is the order of a drain. What fits a node depends on what it got before, so the
// order must not be that of the ids, which are random.
func largestFirst(a, b *group) int {
	return cmp.Or(cmp.Compare(b.need.Memory, a.need.Memory), cmp.Compare(b.need.Bytes, a.need.Bytes),
		cmp.Compare(a.Name, b.Name))
}

// vacate moves the replica of a group off a node. That replaces the planned moves of the group, so
// it also moves those of earlier drains. A planned move without an alternative stays.
func (l *layout) vacate(d *directory.Directory, g *group, from *node) error {
	if !slices.Contains(g.on, from) {
		return nil
	}
	isPlanned := func(n *node) bool {
		return slices.ContainsFunc(d.Plan, func(m directory.Move) bool {
			return m.Group == g.ID && m.From == n.ID
		})
	}
	switch to := l.best(g.on, from, g.need); {
	case to != nil:
		g.move(from, to)
	case isPlanned(from):
		return nil
	default:
		return fmt.Errorf("no node can take the replica of machine %s: %s; add a node, start "+
			"one that is down, or end a drain with tidelock cluster drain NODE --cancel", g.Name,
			l.obstacles(g))
	}
	for _, other := range slices.Clone(g.on) {
		if to := l.best(g.on, other, g.need); other.Draining && isPlanned(other) && to != nil {
			g.move(other, to)
		}
	}
	return nil
}

// redirect turns a stalled move back if it leads to the drained node, which may be nil, or if its
// target is down and another node can take the replica. It reports whether it has. The directory
// does the same when it gets the plan.
func (l *layout) redirect(d *directory.Directory, g *group, drained *node) bool {
	at := slices.IndexFunc(g.on, func(n *node) bool {
		return !slices.Contains(g.From, n.ID) && (n.Down || n == drained)
	})
	left := slices.IndexFunc(g.From, func(id core.NodeID) bool {
		return !slices.Contains(g.Replicas, id)
	})
	if at < 0 || g.From == nil || d.HasLost(g.From) {
		return false
	}
	var from, to *node
	if left >= 0 { // else the move only adds replicas
		from = l.node(g.From[left])
		to = l.best(append(slices.Clone(g.on), from), g.on[at], g.need, l.among(g.From)...)
	}
	if g.on[at] != drained && to == nil {
		return false
	}
	l.assign(g, turnedBack(g.Group))
	if to != nil {
		g.move(from, to)
	}
	return true
}

// obstacles returns, for each node, why it cannot take another replica of a group.
func (l *layout) obstacles(g *group) string {
	if !slices.ContainsFunc(l.nodes, func(n *node) bool { return !slices.Contains(g.on, n) }) {
		return "all other nodes already hold one"
	}
	var reasons []string
	var full []*node
	nodes := map[string][]core.NodeID{}
	for _, n := range l.nodes {
		reason := fmt.Sprintf("full with %d replicas", directory.MaxNodeReplicas)
		switch library, lacks := n.missing(g.need); {
		case slices.Contains(g.on, n):
			reason = "already holding one"
		case n.Draining:
			reason = "drained"
		case n.Down:
			reason = "down"
		case lacks:
			reason = without(library)
		case !n.fits(g.need):
			reason, full = "without free capacity", append(full, n)
		}
		if nodes[reason] = append(nodes[reason], n.ID); len(nodes[reason]) == 1 {
			reasons = append(reasons, reason)
		}
	}
	for i, reason := range reasons {
		reasons[i] = fmt.Sprintf("%s: nodes %v", reason, nodes[reason])
	}
	if len(full) > 0 {
		return strings.Join(reasons, ", ") + ". It needs " + explain(full, g.need)
	}
	return strings.Join(reasons, ", ")
}

// move replaces a replica, and the leader if that was it.
func (g *group) move(from, to *node) {
	g.on[slices.Index(g.on, from)] = to
	from.count(g.need, -1)
	from.leaving += g.need.Memory
	to.count(g.need, 1)
	to.add(g.need)
	if g.leader == from {
		g.lead(bestLeader(g.on, g.need))
	}
}

func (g *group) lead(n *node) {
	g.leader.leaders, n.leaders = g.leader.leaders-1, n.leaders+1
	g.leader = n
}

// suits reports whether a node can take a replica from another without a loss of libraries,
// services or space. A node may become short of memory to relieve one that is shorter.
func (g *group) suits(to, from *node) bool {
	_, lacks := to.missing(g.need)
	relieves := from.isShortOfMemory(0) && to.usedShare(g.need.Memory) < from.usedShare(0)
	return !lacks && to.fits(g.need) && to.lack(g.need) <= from.lack(g.need) &&
		!to.isShortOfSpace(g.need) && (relieves || !to.isShortOfMemory(g.need.Memory))
}

// separate moves one replica of a group to a zone with fewer of them, and reports whether it could.
func (l *layout) separate(g *group) bool {
	for _, from := range fullestFirst(g.on) {
		to := l.best(g.on, from, g.need)
		if to != nil && !from.Down && g.suits(to, from) &&
			neighbours(to, g.on, from) < neighbours(from, g.on, nil) {
			g.move(from, to)
			return true
		}
	}
	return false
}

// evenLeaders passes leaders along a chain of groups to a node with at least two fewer, and reports
// whether it could.
func (l *layout) evenLeaders() bool {
	led := map[*node][]*group{}
	for _, g := range l.groups {
		led[g.leader] = append(led[g.leader], g)
	}
	nodes := slices.Clone(l.nodes)
	slices.SortStableFunc(nodes, func(a, b *node) int { return b.leaderCost() - a.leaderCost() })
	return slices.ContainsFunc(nodes, func(from *node) bool { return !from.Down && pass(from, led) })
}

// pass searches breadth first for the shortest such chain from a node, and follows it.
func pass(from *node, led map[*node][]*group) bool {
	via := map[*node]*group{from: nil} // the group whose leadership a node would get
	for queue := []*node{from}; len(queue) > 0; queue = queue[1:] {
		for _, g := range led[queue[0]] {
			for _, n := range g.on {
				if _, isSeen := via[n]; isSeen || n.Down || n.Draining ||
					n.lack(g.need) > g.leader.lack(g.need) {
					continue
				}
				via[n], queue = g, append(queue, n)
				if from.leaderCost()-n.leaders < 2 {
					continue
				}
				for n != from {
					before := via[n].leader
					via[n].lead(n)
					n = before
				}
				return true
			}
		}
	}
	return false
}

// moves returns the difference between the directory and the layout.
func (l *layout) moves() (all []directory.Move) {
	for _, g := range l.groups {
		var arrivals []core.NodeID
		for _, n := range g.on {
			if !slices.Contains(g.Replicas, n.ID) {
				arrivals = append(arrivals, n.ID)
			}
		}
		leader := g.Leader
		for _, id := range g.Replicas {
			if slices.Contains(g.on, l.node(id)) {
				continue
			}
			m := directory.Move{Group: g.ID, From: id, To: arrivals[0]}
			if arrivals = arrivals[1:]; !slices.Contains(arrivals, g.leader.ID) {
				leader = g.leader.ID
			} else if leader == id {
				leader = m.To
			}
			m.Leader = leader
			all = append(all, m)
		}
		if leader != g.leader.ID {
			all = append(all, directory.Move{Group: g.ID, Leader: g.leader.ID})
		}
	}
	return all
}
