package state

import "slices"

// tally has the sums of the items of a leaf, so that Cut need not read them. It is made by a split
// or a spill, and only in a collection without orders and columns, such as a queue.
type tally struct {
	sum   uint64 // see collection
	bytes int64
	age   uint64 // it is valid while this equals tree.age; zero: the leaf has changed
}

// sumUp reads the sums of the rows of c that some slots stand for, and sets flags in their items.
func (s Cutter) sumUp(c *collection, slots []slot, set flags) (t tally) {
	var room [fan]cell
	rows := room[:len(slots)]
	for i, slot := range slots {
		rows[i] = s.rowOf(slot.cell())
	}
	s.warmRows(rows)
	for _, at := range rows {
		it := s.item(at)
		it.flags |= set
		t.sum += s.hashOf(itemRef{c, at}, it.val)
		t.bytes += rowBytes + int64(it.length) + int64(it.val.len())
	}
	return t
}

// tallyLeaf makes the tally of a leaf, if the tree has tallies.
func (t *tree) tallyLeaf(n *node) {
	if t.age != 0 {
		n.tally = t.space.Cuts.sumUp(t.of, n.items(), tallied)
		n.tally.age = t.age
	}
}

// piece is a leaf, or a part of one, that has left its tree and does not change any more.
type piece struct {
	slots []slot
	tally tally
}

// prune removes the items with ranks from lo to before hi. It takes time for each leaf, not for
// each item.
func (t *tree) prune(lo, hi int) (pieces []piece) {
	switch {
	case lo == hi:
	case hi-lo == t.count():
		pieces, t.root = t.root.appendLeaves(nil), nil
	default:
		t.root = t.own(t.root)
		pieces = t.pruneIn(nil, t.root, lo, hi)
		t.lower()
	}
	return pieces
}

func (n *node) appendLeaves(dst []piece) []piece {
	if !n.isBranch() {
		return append(dst, piece{slices.Clip(n.items()), n.tally})
	}
	for _, kid := range n.branch().kids[:n.n] {
		dst = kid.appendLeaves(dst)
	}
	return dst
}

// pruneIn is prune for a writable node that keeps some of its items.
func (t *tree) pruneIn(dst []piece, n *node, lo, hi int) []piece {
	if !n.isBranch() {
		dst = append(dst, piece{slots: slices.Clip(slices.Clone(n.slots[lo:hi]))})
		n.drop(lo, hi)
		return dst
	}
	b := n.branch()
	first, end, whole := 0, 0, 0 // the whole kids are those before end
	for i, size := range b.sizes[:b.n] {
		from, to := max(lo-first, 0), min(hi-first, size)
		first += size
		if to-from == size {
			dst, end, whole = b.kids[i].appendLeaves(dst), i+1, whole+1
		} else if from < to {
			dst = t.pruneIn(dst, t.kid(b, i), from, to)
			t.refresh(b, i)
		}
	}
	b.drop(end-whole, end)
	for i := 0; i+1 < b.len(); i++ {
		had := b.n
		t.join(b, i)
		if b.n < had {
			i = max(i-2, -1) // the joined node may fit either neighbour
		}
	}
	return dst
}
