package state

import (
	"bytes"
	"slices"
)

// tree is a B+-tree of items, sorted by key. It has the cells of items, not copies of their keys.
// Adding keys in ascending order gives full nodes.
//
// With kept, Views keep the root. A node that a View can reach is copied before it changes.
//
// Invariants: 1. all leaves are at one depth; 2. a node has at least one item and at most fan;
// 3. two neighbours in one branch have more than fan/2 together; 4. a branch has the least item and
// the size of each of its kids, and all items of a node are greater than those of the one before.
type tree struct {
	space   *Space
	root    *node // nil: it is empty
	kept    bool
	hashed  bool   // it sorts by the ranks of ByHash; see tree.key
	entries bool   // it sorts by values, and has entries, items or both; see needsEntry
	by      string // the order; empty: by key
	epoch   uint64 // an index computes keys from the values in a view of this epoch

	// age rises when an item of a tally is overwritten. Zero: the leaves have no tallies, because
	// the items are in other trees or have stamps.
	age uint64
	of  *collection // whose hashes the tallies sum
}

// maxDepth bounds the levels: by invariant 3 each has 20 times the nodes of the one above.
const maxDepth = 16

// count returns the number of items.
func (t *tree) count() int {
	if t.root == nil {
		return 0
	}
	return t.root.size()
}

// own returns n for writing, or a copy if a View can reach n.
func (t *tree) own(n *node) *node {
	if t.kept && t.space.viewed(n.epoch) {
		n = n.clone()
		n.epoch = t.space.epoch
	}
	return n
}

// kid is own for a kid of a writable branch.
func (t *tree) kid(b *branch, i int) *node {
	b.kids[i] = t.own(b.kids[i])
	return b.kids[i]
}

// grow returns the root, for an item to be added.
func (t *tree) grow() *node {
	if t.root == nil {
		t.root = newNode(0, t.space.epoch)
	}
	t.root = t.own(t.root)
	return t.root
}

// find returns the number of items of a node that are less than a key, and whether the next one has
// it.
func (t *tree) find(n *node, key string) (at int, found bool) {
	lo, hi := n.narrow(key)
	for step := 0; lo < hi; step++ {
		var room [rankRoom]byte
		middle := int(uint(lo+hi) / 2)
		if t.entries && step < 2 && hi-lo > 3 { // new rows and bounds mostly lie at an end of a tie
			middle = [...]int{hi - 1, lo}[step]
		}
		// With strings.Compare, room would be on the heap.
		switch c := bytes.Compare(raw(t.key(&room, n.slots[middle].cell())), raw(key)); {
		case c < 0:
			lo = middle + 1
		case c > 0:
			hi = middle
		default:
			return middle, true
		}
	}
	return lo, false
}

// kidFor returns the position in a branch of the kid for a key.
func (t *tree) kidFor(n *node, key string) int {
	at, found := t.find(n, key)
	if !found && at > 0 {
		at--
	}
	return at
}

// set adds an item or an entry, whose key must be new.
func (t *tree) set(at cell) {
	var room [rankRoom]byte
	t.setAs(at, t.key(&room, at))
}

// setAs is set for a known key.
func (t *tree) setAs(at cell, key string) { t.raise(t.insert(t.grow(), at, key, true)) }

// load is set for a tree by key, and an item that is greater than all others.
func (t *tree) load(at cell) { t.raise(t.extend(t.grow(), at)) }

// raise puts a root above two nodes.
func (t *tree) raise(right *node) {
	if left := t.root; right != nil {
		t.root = newNode(left.height+1, t.space.epoch)
		t.adopt(t.root.branch(), 0, left, true)
		t.adopt(t.root.branch(), 1, right, true)
	}
}

// insert returns the second half of a node that was split; last means that no node follows it.
func (t *tree) insert(n *node, at cell, key string, last bool) (right *node) {
	if !n.isBranch() {
		i, _ := t.find(n, key)
		return t.add(n, i, at, key, last)
	}
	b, i := n.branch(), t.kidFor(n, key)
	if b.height == 1 && b.sizes[i] == fan && t.spill(b, i) {
		i = t.kidFor(n, key)
	}
	added := t.insert(t.kid(b, i), at, key, last && i == b.len()-1)
	t.refresh(b, i)
	return t.adopt(b, i+1, added, last)
}

// extend is insert at the end.
func (t *tree) extend(n *node, at cell) (right *node) {
	if !n.isBranch() {
		return t.add(n, n.len(), at, t.space.key(at), true)
	}
	b, i := n.branch(), n.len()-1
	added := t.extend(t.kid(b, i), at)
	t.refresh(b, i)
	return t.adopt(b, i+1, added, true)
}

// refresh updates item i of a branch, after a change of its kid.
func (t *tree) refresh(b *branch, i int) {
	kid := b.kids[i]
	size := kid.size()
	b.total, b.sizes[i] = b.total+size-b.sizes[i], size
	if least := kid.slots[0].cell(); b.slots[i].cell() != least {
		var room [rankRoom]byte
		key := t.key(&room, least)
		b.admit(key)
		b.setSlot(i, least, key[b.shared:])
	}
}

// add inserts an item into a leaf, and returns its second half if it was split.
func (t *tree) add(n *node, i int, at cell, key string, last bool) (right *node) {
	into, i, right := n.splitFor(i, last)
	into.put(i, at, key)
	if right == nil {
		return nil
	}
	t.sharpen(n)
	t.sharpen(right)
	if into == n { // which is likely to change again
		t.tallyLeaf(right)
	} else {
		t.tallyLeaf(n)
	}
	return right
}

// adopt is add for a kid of a branch. It does nothing for nil.
func (t *tree) adopt(b *branch, i int, kid *node, last bool) (right *node) {
	if kid == nil {
		return nil
	}
	var room [rankRoom]byte
	least := kid.slots[0].cell()
	into, i, right := b.splitFor(i, last)
	into.put(i, least, t.key(&room, least))
	into.branch().kids[i] = kid
	t.refresh(into.branch(), i)
	if right != nil {
		t.sharpen(&b.node)
		t.sharpen(right)
	}
	return right
}

// splitFor returns the node and the position for a new item at position i. It splits a full node
// into halves, or adds an empty node if the position is at the end of the tree.
func (n *node) splitFor(i int, last bool) (into *node, at int, right *node) {
	if n.n < fan {
		return n, i, nil
	}
	right = newNode(n.height, n.epoch)
	if last && i == fan {
		return right, 0, right
	}
	right.take(0, n, fan/2, fan)
	n.drop(fan/2, fan)
	if i >= fan/2 {
		return right, i - fan/2, right
	}
	return n, i, right
}

// minSpill is the least room in a leaf that is worth moving items to.
const minSpill = 8

// spill moves items of a full leaf to a neighbour, and reports whether one has room. Without it,
// keys that ascend at many places, as those of most indexes do, would leave all leaves half empty.
func (t *tree) spill(b *branch, i int) bool {
	for _, j := range [...]int{i - 1, i + 1} {
		if j < 0 || j == b.len() || fan-b.sizes[j] < minSpill {
			continue
		}
		from, to := t.kid(b, i), t.kid(b, j)
		k := min(fan-to.len(), fan/2) * 3 / 4
		lo, at := fan-k, 0
		if j < i {
			lo, at = 0, to.len()
		}
		to.take(at, from, lo, lo+k)
		from.drop(lo, lo+k)
		for _, changed := range [...]int{i, j} {
			t.sharpen(b.kids[changed])
			t.refresh(b, changed)
		}
		t.tallyLeaf(to)
		return true
	}
	return false
}

// delete removes and returns the item or entry of a key, which must exist. A right guess of the
// result in likely saves comparisons; a wrong one does no harm.
func (t *tree) delete(key string, likely cell) cell {
	t.root = t.own(t.root)
	at := t.remove(t.root, key, likely)
	t.lower()
	return at
}

// lower removes roots that are empty or have one kid.
func (t *tree) lower() {
	for t.root.isBranch() && t.root.n == 1 {
		t.root = t.root.branch().kids[0]
	}
	if t.root.n == 0 {
		t.root = nil
	}
}

func (t *tree) remove(n *node, key string, likely cell) (at cell) {
	if !n.isBranch() {
		lo, hi := n.narrow(key)
		i := lo + slices.IndexFunc(n.slots[lo:hi], func(s slot) bool { return s.cell() == likely })
		if i < lo {
			i, _ = t.find(n, key)
		}
		at = n.slots[i].cell()
		n.drop(i, i+1)
		return at
	}
	b, i := n.branch(), t.kidFor(n, key)
	kid := t.kid(b, i)
	at = t.remove(kid, key, likely)
	if kid.n == 0 {
		b.drop(i, i+1)
	} else {
		t.refresh(b, i)
	}
	t.join(b, i)
	t.join(b, i-1)
	return at
}

// join merges two neighbours that have at most fan/2 together.
func (t *tree) join(b *branch, i int) {
	if i < 0 || i+1 >= b.len() || b.lenOf(i)+b.lenOf(i+1) > fan/2 {
		return
	}
	left, right := t.kid(b, i), b.kids[i+1]
	border := left.len()
	left.take(border, right, 0, right.len())
	t.sharpen(left)
	b.drop(i+1, i+2)
	t.refresh(b, i)
	if left.isBranch() {
		t.join(left.branch(), border-1)
	}
}
