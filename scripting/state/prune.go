package state

import "slices"

// tally has the sums of the items of a leaf, so that Cut need not read them. It is made when the
// leaf is split, and only in a collection without orders and columns, such as a queue.
type tally struct {
	sum   uint64 // see collection
	bytes int64
	age   uint64 // it is valid while this equals tree.age; zero: the leaf has changed
}

// sumUp reads the sums of some items.
func (s Cutter) sumUp(items []cell) (t tally) {
	for _, at := range items {
		it := s.item(at)
		t.sum += it.hash
		t.bytes += rowBytes + int64(it.length) + int64(it.val.len())
	}
	return t
}

// tallyLeaf makes the tally of a leaf.
func (t *tree) tallyLeaf(n *node) {
	n.tally = t.space.Cuts.sumUp(n.items)
	n.tally.age = t.age
	for _, at := range n.items {
		t.space.item(at).flags |= tallied
	}
}

// prune removes the items with ranks from lo to before hi, and returns them as leaves that no tree
// changes any more. It takes time for each leaf, not for each item.
func (t *tree) prune(lo, hi int) (leaves []*node) {
	switch {
	case lo == hi:
	case hi-lo == t.count():
		leaves, t.root = t.root.appendLeaves(nil), nil
	default:
		t.root = t.own(t.root)
		leaves = t.pruneIn(nil, t.root, lo, hi)
		for len(t.root.kids) == 1 {
			t.root = t.root.kids[0]
		}
	}
	return leaves
}

func (n *node) appendLeaves(dst []*node) []*node {
	if n.kids == nil {
		return append(dst, n)
	}
	for _, kid := range n.kids {
		dst = kid.appendLeaves(dst)
	}
	return dst
}

// pruneIn is prune for a writable node that keeps some of its items.
func (t *tree) pruneIn(dst []*node, n *node, lo, hi int) []*node {
	n.size -= hi - lo
	if n.kids == nil {
		dst = append(dst, &node{items: slices.Clone(n.items[lo:hi])})
		n.items, n.tally.age = slices.Delete(n.items, lo, hi), 0
		t.hintAll(n)
		return dst
	}
	kept, first := 0, 0
	for i, kid := range n.kids {
		from, to := max(lo-first, 0), min(hi-first, kid.size)
		first += kid.size
		if to-from == kid.size {
			dst = kid.appendLeaves(dst)
			continue
		}
		if from < to {
			kid = t.kid(n, i)
			dst = t.pruneIn(dst, kid, from, to)
		}
		n.kids[kept], n.items[kept] = kid, kid.items[0]
		kept++
	}
	n.kids, n.items = slices.Delete(n.kids, kept, len(n.kids)), n.items[:kept]
	t.hintAll(n)
	for i := 0; i+1 < len(n.kids); i++ {
		had := len(n.kids)
		t.join(n, i)
		if len(n.kids) < had {
			i = max(i-2, -1) // the joined node may fit either neighbour
		}
	}
	return dst
}
