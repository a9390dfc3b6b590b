package state

import (
	"bytes"
	"slices"
)

// tree is a B+-tree of items, sorted by key. It has the cells of items, not copies of their keys,
// so that the garbage collector finds only the pointers to nodes. Adding keys in ascending
// order gives full nodes.
//
// With kept, Views keep the root. A node that a View can reach is copied before it changes.
//
// Invariants: 1. all leaves are at one depth; 2. a node has at least one item and at most fan;
// 3. two neighbours in one branch have more than fan/2 together; 4. a branch has the least item of
// each of its kids, and all items of a node are greater than those of the one before it; 5. size is
// the number of items in the leaves below a node.
type tree struct {
	space   *Space
	root    *node // nil: it is empty
	kept    bool
	hashed  bool // it sorts by the ranks of ByHash; see tree.key
	entries bool // it has entries instead of items

	// age rises when an item of a tally is overwritten. Zero: the leaves have no tallies, because
	// the items are in other trees or have stamps.
	age uint64
}

// node is a leaf or, with kids, a branch.
type node struct {
	items []cell
	kids  []*node
	size  int
	epoch uint64 // the epoch in which it was created
	tally tally  // only in a leaf
	hints
}

// keyIn returns the key that is stored in the cell of an item or entry.
func (t *tree) keyIn(at cell) string {
	if t.entries {
		return t.space.entryKey(at)
	}
	return t.space.key(at)
}

// count returns the number of items.
func (t *tree) count() int {
	if t.root == nil {
		return 0
	}
	return t.root.size
}

// own returns n for writing, or a copy if a View can reach n.
func (t *tree) own(n *node) *node {
	if !t.kept || !t.space.viewed(n.epoch) {
		return n
	}
	c := &node{items: append(make([]cell, 0, fan), n.items...), size: n.size, epoch: t.space.epoch}
	c.hints = n.hints
	if n.kids != nil {
		c.kids = append(make([]*node, 0, fan), n.kids...)
	}
	return c
}

// kid is own for a kid of a writable node.
func (t *tree) kid(n *node, i int) *node {
	n.kids[i] = t.own(n.kids[i])
	return n.kids[i]
}

// grow returns the root, for an item to be added.
func (t *tree) grow() *node {
	if t.root == nil {
		t.root = &node{epoch: t.space.epoch}
	}
	t.root = t.own(t.root)
	return t.root
}

const (
	fan      = 64
	maxDepth = 16 // by invariant 3 a level has 16 times the one above
)

// find returns the number of items of a node that are less than a key, and whether the next one has
// it.
func (t *tree) find(n *node, key string) (at int, found bool) {
	lo, hi := n.narrow(key)
	for lo < hi {
		var room [rankRoom]byte
		middle := int(uint(lo+hi) / 2)
		// With strings.Compare, room would be on the heap.
		switch c := bytes.Compare(raw(t.key(&room, n.items[middle])), raw(key)); {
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

// set adds an item, whose key must be new.
func (t *tree) set(at cell) {
	t.raise(t.insert(t.grow(), t.keyIn(at), at, true))
}

// load is set for an item greater than all others.
func (t *tree) load(at cell) {
	t.raise(t.extend(t.grow(), at))
}

// raise puts a root above two nodes.
func (t *tree) raise(right *node) {
	if left := t.root; right != nil {
		t.root = &node{
			items: []cell{left.items[0], right.items[0]}, kids: []*node{left, right},
			size: left.size + right.size, epoch: t.space.epoch,
		}
		t.hintAll(t.root)
	}
}

// insert returns the second half of a node that was split; last means that no node follows it.
func (t *tree) insert(n *node, key string, at cell, last bool) (right *node) {
	n.size++
	if n.kids == nil {
		i, _ := t.find(n, key)
		return t.add(n, i, at, nil, last)
	}
	i := t.kidFor(n, key)
	kid := t.kid(n, i)
	added := t.insert(kid, key, at, last && i == len(n.kids)-1)
	t.refresh(n, i)
	if added == nil {
		return nil
	}
	return t.add(n, i+1, added.items[0], added, last)
}

// extend is insert at the end.
func (t *tree) extend(n *node, at cell) (right *node) {
	n.size++
	if n.kids == nil {
		return t.add(n, len(n.items), at, nil, true)
	}
	added := t.extend(t.kid(n, len(n.kids)-1), at)
	if added == nil {
		return nil
	}
	return t.add(n, len(n.kids), added.items[0], added, true)
}

// refresh updates item i of a branch, after a change of its kid.
func (t *tree) refresh(n *node, i int) {
	if least := n.kids[i].items[0]; n.items[i] != least {
		n.items[i] = least
		t.hint(n, i)
	}
}

// add inserts an item, and in a branch its kid, at an index. It splits a full node into halves,
// or adds an empty node if the index is at the end of the tree. Sizes include the new item already.
func (t *tree) add(n *node, i int, at cell, kid *node, last bool) (right *node) {
	into := n
	n.tally.age = 0
	if len(n.items) == fan {
		half := fan / 2
		if last && i == fan {
			half = fan
		}
		right = n.split(half)
		if i >= half {
			into, i = right, i-half
		}
	}
	into.items = slices.Insert(into.items, i, at)
	if kid != nil {
		into.kids = slices.Insert(into.kids, i, kid)
	}
	if right == nil {
		copy(n.next[i+1:len(n.items)], n.next[i:])
		t.hint(n, i)
		return nil
	}
	right.size = right.measure()
	n.size -= right.size
	t.hintAll(n)
	t.hintAll(right)
	switch { // the leaf with the new item is likely to change again
	case t.age == 0 || kid != nil:
	case into == n:
		t.tallyLeaf(right)
	default:
		t.tallyLeaf(n)
	}
	return right
}

// measure computes the size of a node from those of its kids.
func (n *node) measure() int {
	if n.kids == nil {
		return len(n.items)
	}
	return sizes(n.kids)
}

func sizes(kids []*node) (sum int) {
	for _, kid := range kids {
		sum += kid.size
	}
	return sum
}

func (n *node) split(half int) *node {
	right := &node{items: append(make([]cell, 0, fan), n.items[half:]...), epoch: n.epoch}
	n.items = n.items[:half]
	if n.kids != nil {
		right.kids = append(make([]*node, 0, fan), n.kids[half:]...)
		n.kids = slices.Delete(n.kids, half, len(n.kids))
	}
	return right
}

// delete removes and returns the item of a key, which must exist.
func (t *tree) delete(key string) cell {
	t.root = t.own(t.root)
	at := t.remove(t.root, key)
	for t.root != nil && len(t.root.items) < 2 {
		switch {
		case len(t.root.items) == 0:
			t.root = nil
		case t.root.kids == nil:
			return at
		default:
			t.root = t.root.kids[0]
		}
	}
	return at
}

func (t *tree) remove(n *node, key string) (at cell) {
	n.size--
	if n.kids == nil {
		i, _ := t.find(n, key)
		at = n.items[i]
		n.drop(i)
		return at
	}
	i := t.kidFor(n, key)
	kid := t.kid(n, i)
	at = t.remove(kid, key)
	if len(kid.items) == 0 {
		n.drop(i)
	} else {
		t.refresh(n, i)
	}
	t.join(n, i)
	t.join(n, i-1)
	return at
}

// drop removes an item, and in a branch its kid.
func (n *node) drop(i int) {
	n.tally.age = 0
	copy(n.next[i:], n.next[i+1:len(n.items)])
	n.items = slices.Delete(n.items, i, i+1)
	if n.kids != nil {
		n.kids = slices.Delete(n.kids, i, i+1)
	}
}

// join merges two neighbours that have at most fan/2 together.
func (t *tree) join(n *node, i int) {
	if i < 0 || i+1 >= len(n.kids) {
		return
	}
	left, right := n.kids[i], n.kids[i+1]
	border := len(left.items)
	if border+len(right.items) > fan/2 {
		return
	}
	left = t.kid(n, i)
	left.items = append(left.items, right.items...)
	left.kids = append(left.kids, right.kids...)
	left.size, left.tally.age = left.size+right.size, 0
	t.hintAll(left)
	n.drop(i + 1)
	t.join(left, border-1)
}
