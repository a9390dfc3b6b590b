package state

import (
	"encoding/binary"
	"strings"
)

// hints has parts of the keys of a node. A search compares them instead of the keys, each of which
// would be a cache miss.
//
// Invariants: 1. all keys of the node begin with prefix[:shared]; 2. next[i] has the four bytes of
// key i that follow, padded with zeros. So next ascends, but not strictly.
type hints struct {
	shared uint8
	prefix [maxPrefix]byte
	next   [fan]uint32
}

// maxPrefix makes a node fill its size class of 416 bytes.
const maxPrefix = 71

// of returns the hint of a key; ok is false if the key does not have the prefix.
func (h *hints) of(key string) (hint uint32, ok bool) {
	rest, ok := strings.CutPrefix(key, text(h.prefix[:h.shared]))
	return firstFour(rest), ok
}

func firstFour(s string) (n uint32) {
	if len(s) >= 4 {
		return binary.BigEndian.Uint32(raw(s))
	}
	for i := range len(s) {
		n |= uint32(s[i]) << (24 - 8*i)
	}
	return n
}

// narrow returns the range of the items of a node that have the hint of a key. Those before it are
// less than the key, and those after it greater.
func (n *node) narrow(key string) (lo, hi int) {
	hint, ok := n.of(key)
	switch {
	case !ok && key < text(n.prefix[:n.shared]):
		return 0, 0
	case !ok:
		return len(n.items), len(n.items)
	}
	const stride = 8 // a linear search has fewer mispredictions than a binary one
	next := n.next[:len(n.items)]
	for lo+stride < len(next) && next[lo+stride] < hint {
		lo += stride
	}
	for lo < len(next) && next[lo] < hint {
		lo++
	}
	for hi = lo; hi < len(next) && next[hi] == hint; {
		hi++
	}
	return lo, hi
}

// hint sets the hint of item i, which is new.
func (t *tree) hint(n *node, i int) {
	var ok bool
	var room [rankRoom]byte
	if n.next[i], ok = n.of(t.key(&room, n.items[i])); !ok || len(n.items) == 1 {
		t.hintAll(n)
	}
}

// hintAll finds the longest prefix of a node, and sets all hints.
func (t *tree) hintAll(n *node) {
	var room, other [rankRoom]byte
	first, last := t.key(&room, n.items[0]), t.key(&other, n.items[len(n.items)-1])
	shared := 0
	for shared < min(len(first), len(last), maxPrefix) && first[shared] == last[shared] {
		shared++
	}
	n.shared = uint8(copy(n.prefix[:], first[:shared]))
	for i, at := range n.items {
		n.next[i] = firstFour(t.key(&room, at)[shared:])
	}
}
