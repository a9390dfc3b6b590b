package state

import "unsafe"

// fan is the maximum number of items in a node.
const fan = 82

// node is a leaf, or the beginning of a branch. It has no pointers, so the garbage collector does
// not scan leaves. They are not in the slab, so the collector frees copies that no View reaches.
//
// Invariants: 1. the keys of all items begin with prefix[:shared]; 2. the hint of each slot has the
// bytes of its key that follow. So the hints ascend, but not strictly.
type node struct {
	epoch  uint64 // the epoch in which it was created
	tally  tally  // only in a leaf
	n      uint8  // the number of items
	height uint8  // zero: it is a leaf
	shared uint8
	prefix [maxPrefix]byte
	slots  [fan]slot
}

// maxPrefix makes a leaf fill its size class of 768 bytes.
const maxPrefix = 77

// branch is a node whose items are the least of each of its kids.
type branch struct {
	node
	kids  [fan]*node
	more  [fan]uint64 // the eight bytes of each key that follow its hint; they decide most ties
	sizes [fan]int    // the size of each kid, so that a rank reads no kid
	total int         // the sum of sizes
}

func newNode(height uint8, epoch uint64) *node {
	if height > 0 {
		return &(&branch{node: node{epoch: epoch, height: height}}).node
	}
	return &node{epoch: epoch}
}

func (n *node) isBranch() bool { return n.height > 0 }

// branch returns the branch that n is the beginning of.
func (n *node) branch() *branch { return (*branch)(unsafe.Pointer(n)) }

func (n *node) clone() *node {
	if n.isBranch() {
		return &new(*n.branch()).node
	}
	return new(*n)
}

func (n *node) len() int { return int(n.n) }

func (n *node) items() []slot { return n.slots[:n.n] }

// size returns the number of items in the leaves below a node.
func (n *node) size() int {
	if n.isBranch() {
		return n.branch().total
	}
	return n.len()
}

// lenOf returns the number of items of a kid. It reads no leaf.
func (b *branch) lenOf(i int) int {
	if b.height == 1 {
		return b.sizes[i]
	}
	return b.kids[i].len()
}

// open makes room for k items at position i, which the caller then sets.
func (n *node) open(i, k int) {
	copy(n.slots[i+k:], n.slots[i:n.n])
	if n.isBranch() {
		b := n.branch()
		copy(b.kids[i+k:], b.kids[i:n.n])
		copy(b.more[i+k:], b.more[i:n.n])
		copy(b.sizes[i+k:], b.sizes[i:n.n])
		clear(b.sizes[i : i+k])
	}
	n.n, n.tally.age = n.n+uint8(k), 0
}

// drop removes the items from lo to before hi, and in a branch their kids.
func (n *node) drop(lo, hi int) {
	copy(n.slots[lo:], n.slots[hi:n.n])
	if n.isBranch() {
		b := n.branch()
		b.total -= sum(b.sizes[lo:hi])
		copy(b.more[lo:], b.more[hi:n.n])
		copy(b.sizes[lo:], b.sizes[hi:n.n])
		clear(b.kids[lo+copy(b.kids[lo:], b.kids[hi:n.n]) : n.n])
	}
	n.n, n.tally.age = n.n-uint8(hi-lo), 0
}

// take inserts the items of another node from lo to before hi at position i. It reads no keys.
func (n *node) take(i int, from *node, lo, hi int) {
	n.admit(from.common())
	n.open(i, hi-lo)
	n.copySlots(i, from, lo, hi, n.shared)
	if n.isBranch() {
		b, other := n.branch(), from.branch()
		copy(b.kids[i:], other.kids[lo:hi])
		copy(b.sizes[i:], other.sizes[lo:hi])
		b.total += sum(other.sizes[lo:hi])
	}
}

// put inserts an item with this key at position i.
func (n *node) put(i int, at cell, key string) {
	n.admit(key)
	n.open(i, 1)
	n.setSlot(i, at, key[n.shared:])
}

func sum(sizes []int) (total int) {
	for _, size := range sizes {
		total += size
	}
	return total
}
