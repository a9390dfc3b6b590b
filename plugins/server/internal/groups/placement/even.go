package placement

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

const (
	// gainShare: a move must lower the higher load of its two nodes by this fraction of its weight.
	gainShare = 4
	// tolerance is the fraction by which loads may differ before a rebalance evens them. It exceeds
	// 1/equalShare, so limits that vary begin no rebalance.
	tolerance = 1.0 / 16
)

// shift is the move of a replica in a layout.
type shift struct {
	group    *group
	from, to *node
}

// even moves replicas until no move is worth its cost. It begins only if the loads differ by more
// than the tolerance, and then goes on without one, so the next rebalance finds nothing to do.
func (l *layout) even() {
	held := l.groupsByNode()
	for s, ok := l.nextShift(held, tolerance); ok; s, ok = l.nextShift(held, 0) {
		s.group.move(s.from, s.to)
		held[s.from] = slices.DeleteFunc(held[s.from], func(g *group) bool { return g == s.group })
		held[s.to] = append(held[s.to], s.group)
	}
}

func (l *layout) groupsByNode() map[*node][]*group {
	held := map[*node][]*group{}
	for _, g := range l.groups {
		for _, n := range g.on {
			held[n] = append(held[n], g)
		}
	}
	return held
}

// nextShift returns a move from the fullest node to the emptiest for which there is one. Of their
// moves it takes the one that leaves the higher load lowest, counting a part of its weight as its
// cost.
func (l *layout) nextShift(held map[*node][]*group, slack float64) (shift, bool) {
	nodes := fullestFirst(l.nodes)
	for _, from := range nodes {
		for _, to := range slices.Backward(nodes) {
			if from.Down || !to.canTake(Need{}) || !pays(replicaCost, from, to, slack) {
				continue
			}
			var best *group
			lowest := math.Inf(1)
			for _, g := range held[from] {
				weight := g.need.weight()
				cost := weight / gainShare
				if higher := max(from.load(cost-weight), to.load(cost+weight)); higher < lowest &&
					pays(weight, from, to, slack) && g.mayShift(from, to) {
					best, lowest = g, higher
				}
			}
			if best != nil {
				return shift{best, from, to}, true
			}
		}
	}
	return shift{}, false
}

// pays reports whether the target of a move stays well below the load that its source has now.
func pays(weight int64, from, to *node, slack float64) bool {
	return to.load(weight+weight/gainShare) <= from.load(0)*(1-slack)
}

// mayShift reports whether a move that is not needed leaves a group as well placed as it was.
func (g *group) mayShift(from, to *node) bool {
	return !slices.Contains(g.on, to) && g.suits(to, from) &&
		neighbours(to, g.on, from) <= neighbours(from, g.on, nil)
}

// Relief returns, for each node that is short of memory or has no space for growth, moves that free
// it. Those are the moves of the smallest machine that is enough, or else those of Rebalance if
// they take much memory off the node. A node without either is left out, and so are all nodes while
// moves advance.
func Relief(d *directory.Directory, f Facts) map[core.NodeID][]directory.Move {
	relief := map[core.NodeID][]directory.Move{}
	if d.IsAdvancing() {
		return relief
	}
	var rebalance []directory.Move
	for _, n := range newLayout(d, f).nodes {
		if !n.isFull() {
			continue
		}
		if moves := newLayout(d, f).free(d, n.ID); moves != nil {
			relief[n.ID] = moves
			continue
		}
		if rebalance == nil {
			rebalance = append([]directory.Move{}, Rebalance(d, f)...)
		}
		var freed int64
		for _, m := range rebalance {
			freed += f.Needs[m.Group].Memory * int64(rank(m.From == n.ID)-rank(m.To == n.ID))
		}
		if n.isShortOfMemory(0) && freed >= capacity.Resume.Of(n.MemoryLimit) {
			relief[n.ID] = rebalance
		}
	}
	return relief
}

// isFull reports whether a node is short of memory, or has no space for growth.
func (n *node) isFull() bool { return n.isFullWithout(Need{}) }

// isFullWithout is isFull for a node that has given up a replica.
func (n *node) isFullWithout(need Need) bool {
	return n.isShortOfMemory(-need.Memory) || n.hasAnswered && n.RoomBytes+need.Bytes <= n.GrowthBytes
}

// free returns the moves of the smallest machine without which a node is not full, or nil. The
// machine also leaves its other full nodes if it can, because it needs a majority with room. It has
// the replicas that it wants, because an operator's list of nodes also sets their number.
func (l *layout) free(d *directory.Directory, id core.NodeID) []directory.Move {
	full := l.node(id)
	groups := slices.DeleteFunc(l.groupsByNode()[full], func(g *group) bool {
		isOwn := func(m directory.Move) bool { return m.Group == g.ID }
		return full.isFullWithout(g.need) || g.IsMoving() || !d.HasMajority(g.Replicas) ||
			len(g.Replicas) != g.WantedReplicas() || slices.ContainsFunc(d.Plan, isOwn)
	})
	slices.SortStableFunc(groups, func(a, b *group) int { return largestFirst(b, a) })
	for _, g := range groups {
		if !l.leave(g, full) {
			continue
		}
		for _, other := range slices.Clone(g.on) {
			if slices.Contains(g.Replicas, other.ID) && other.isFull() {
				l.leave(g, other)
			}
		}
		return l.moves()
	}
	return nil
}

// leave moves a replica off a full node to one that is better off with it, and reports whether
// there is one.
func (l *layout) leave(g *group, from *node) bool {
	to := l.best(g.on, from, g.need, slices.Concat(l.among(g.Replicas), l.removals(g.Group))...)
	if to == nil || !to.hasAnswered || !g.mayShift(from, to) ||
		from.isShortOfMemory(0) && !pays(g.need.weight(), from, to, 0) {
		return false
	}
	g.move(from, to)
	return true
}
