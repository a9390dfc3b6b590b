package placement

import (
	"cmp"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// The load of a node is the one measure by which all placements compare nodes:
//
//	load    (Σ weight of its replicas + memory of core.DefaultGroup) / its memory limit
//	weight  replicaCost + the memory of the machine
//
// The memory of a machine is the same on each node, so the load after a move is known before it.
// The use that a node measures varies with its heap and requests, and only decides about room.

const (
	// replicaCost stands for what a replica takes beside its state. It spreads small machines evenly.
	replicaCost = 1 << 20
	// grain is the unit in which states are weighed, so that a few bytes decide nothing.
	grain = 64 << 10
	// smallBytes is the size of a Small move, in memory and on the disk.
	smallBytes = 8 << 20
)

// Weighed returns the part of the memory of a state that counts toward the load of a node.
func Weighed(memory int64) int64 { return memory - memory%grain }

func (n Need) weight() int64 { return replicaCost + Weighed(n.Memory) }

// IsSmall reports whether a group is known to be so small that its moves may run beside others.
func (f Facts) IsSmall(g core.GroupID) bool {
	need, isKnown := f.Needs[g]
	return isKnown && max(need.Memory, need.Bytes) <= smallBytes
}

// load returns the load of a node with so much more weight.
func (n *node) load(more int64) float64 { return float64(n.weight+more) / float64(n.size) }

func byLoad(a, b *node) int { return cmp.Compare(a.load(0), b.load(0)) }

func fullestFirst(nodes []*node) []*node {
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b *node) int { return byLoad(b, a) })
	return nodes
}

// completeLoads adds to the weights what the groups do not show, and sets the sizes of the nodes.
func (l *layout) completeLoads() {
	var common int64
	for _, n := range l.nodes {
		common = max(common, Weighed(n.Held[core.DefaultGroup].Memory))
	}
	for _, n := range l.nodes {
		n.weight = max(n.weight, int64(n.replicas)*replicaCost+n.StatesMemory) + common
	}
	nodes := slices.Clone(l.nodes)
	slices.SortFunc(nodes, func(a, b *node) int { return cmp.Compare(b.MemoryLimit, a.MemoryLimit) })
	size := int64(1)
	for i, n := range nodes {
		// Limits vary with other processes, so those that are about equal count as equal. A node with
		// an unknown limit counts as the smallest.
		if n.MemoryLimit > 0 && (i == 0 || n.MemoryLimit < size-size/equalShare) {
			size = n.MemoryLimit
		}
		n.size = size
	}
}
