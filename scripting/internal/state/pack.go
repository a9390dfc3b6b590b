package state

import "unsafe"

// Deletions may leave the leaves of a tree a quarter full. Compaction replaces the leaves of a
// branch by fewer, if they are less than minFillPercent full. It uses new nodes, because a few of
// the old ones would keep all their pages of the heap.
const (
	minFillPercent = 70
	packed         = fan - minSpill // items in a new leaf; full ones would all split soon
	leafBytes      = int64(unsafe.Sizeof(node{}))
)

// spareLeaves returns the number of leaves that pack would free below a node, which may be nil.
func (n *node) spareLeaves() (leaves int64) {
	if n == nil || !n.isBranch() {
		return 0
	}
	b := n.branch()
	if b.height > 1 {
		for _, kid := range b.kids[:b.n] {
			leaves += kid.spareLeaves()
		}
	} else if 100*b.total < minFillPercent*fan*b.len() {
		leaves = int64(b.len() - (b.total+packed-1)/packed)
	}
	return leaves
}

// pack packs the leaves of the lowest branch that has a rank. It returns the first rank behind that
// branch, and the number of leaves that it has freed.
func (t *tree) pack(rank int) (next int, freed int64) {
	at := cursor{t: t}
	if !at.goTo(rank) || at.depth == 1 {
		return t.count(), 0
	}
	lowest, leaf := at.path[at.depth-2], at.path[at.depth-1]
	next = rank - leaf.i + sum(lowest.n.branch().sizes[lowest.i:lowest.n.n])
	if freed = lowest.n.spareLeaves(); freed > 0 {
		t.root = t.own(t.root)
		t.packBelow(t.root.branch(), at.path[:at.depth-2])
		t.lower()
	}
	return next, freed
}

// packBelow packs the branch at the end of a path from a writable one.
func (t *tree) packBelow(b *branch, path []step) {
	if len(path) == 0 {
		t.packLeaves(b)
		return
	}
	i := path[0].i
	t.packBelow(t.kid(b, i).branch(), path[1:])
	t.join(b, i)
	t.join(b, i-1)
}

// packLeaves spreads the items of a lowest branch evenly over new leaves.
func (t *tree) packLeaves(b *branch) {
	kids, left := b.kids, b.total
	old, taken := kids[:b.n], 0 // of the first
	b.drop(0, b.len())
	for leaves := (left + packed - 1) / packed; leaves > 0; leaves-- {
		leaf, want := newNode(0, t.space.epoch), left/leaves
		for leaf.len() < want {
			k := min(want-leaf.len(), old[0].len()-taken)
			leaf.take(leaf.len(), old[0], taken, taken+k)
			if taken += k; taken == old[0].len() {
				old, taken = old[1:], 0
			}
		}
		t.sharpen(leaf)
		t.tallyLeaf(leaf)
		t.adopt(b, b.len(), leaf, true)
		left -= want
	}
}
