package state

import (
	"encoding/binary"
	"strings"
)

// slot is an item or an entry in a node. A search compares the hints of slots instead of their
// keys, each of which would be a cache miss.
//
//	63    40 39          1 0
//	 hint    address       1 for an entry
type slot uint64

const (
	hintBytes = 3
	hintShift = 64 - 8*hintBytes
	slotShift = lengthBits - 1 // see entryMark
)

func slotOf(at cell, hint uint32) slot { return slot(hint)<<hintShift | slot(at>>slotShift) }

func (s slot) cell() cell { return cell(s&(1<<hintShift-1)) << slotShift }

func (s slot) hint() uint32 { return uint32(s >> hintShift) }

// hintOf returns the first hintBytes of a string, padded with zeros.
func hintOf(s string) (hint uint32) {
	if len(s) >= hintBytes {
		return uint32(s[0])<<16 | uint32(s[1])<<8 | uint32(s[2])
	}
	for i := range len(s) {
		hint |= uint32(s[i]) << (16 - 8*i)
	}
	return hint
}

// common returns the prefix that all keys of the node have.
func (n *node) common() string { return text(n.prefix[:n.shared]) }

func commonLength(a, b string) (n int) {
	for n < min(len(a), len(b)) && a[n] == b[n] {
		n++
	}
	return n
}

// admit shortens the prefix of a node, so that a key begins with it.
func (n *node) admit(key string) {
	switch {
	case n.n == 0:
		n.shared = uint8(copy(n.prefix[:], key))
	case !strings.HasPrefix(key, n.common()):
		shared := uint8(commonLength(key, n.common()))
		n.copySlots(0, n, 0, n.len(), shared)
		n.shared = shared
	}
}

// copySlots copies the slots of a node from lo to before hi to position i. It converts their hints
// to a prefix of only shared bytes, without reading keys.
func (n *node) copySlots(i int, from *node, lo, hi int, shared uint8) {
	freed := from.common()[shared:]
	head, shift := hintOf(freed), 8*len(freed)
	for j, s := range from.slots[lo:hi] {
		if !n.isBranch() {
			n.slots[i+j] = slotOf(s.cell(), head|s.hint()>>shift)
			continue
		}
		var room [maxPrefix + 16]byte
		rest := binary.BigEndian.AppendUint64(append(room[:0], freed...), uint64(s))
		rest = binary.BigEndian.AppendUint64(rest[:len(freed)+hintBytes], from.branch().more[lo+j])
		n.setSlot(i+j, s.cell(), text(rest))
	}
}

// setSlot sets item i, given the part of its key that follows the prefix.
func (n *node) setSlot(i int, at cell, rest string) {
	n.slots[i] = slotOf(at, hintOf(rest))
	if n.isBranch() {
		n.branch().more[i] = moreOf(rest)
	}
}

// moreOf returns the eight bytes of a string that follow its hint, padded with zeros.
func moreOf(s string) uint64 {
	var padded [hintBytes + 8]byte
	copy(padded[:], s)
	return binary.BigEndian.Uint64(padded[hintBytes:])
}

// narrow returns the range of the items of a node that have the hint of a key. Those before it are
// less than the key, and those after it greater.
func (n *node) narrow(key string) (lo, hi int) {
	rest, ok := strings.CutPrefix(key, n.common())
	switch {
	case !ok && key < n.common():
		return 0, 0
	case !ok:
		return n.len(), n.len()
	}
	const stride = 8 // a linear search has fewer mispredictions than a binary one
	items, hint := n.items(), hintOf(rest)
	least := slotOf(0, hint)
	for lo+stride < len(items) && items[lo+stride] < least {
		lo += stride
	}
	for lo < len(items) && items[lo] < least {
		lo++
	}
	for hi = lo; hi < len(items) && items[hi].hint() == hint; {
		hi++
	}
	if lo < hi && n.isBranch() {
		more, all := moreOf(rest), &n.branch().more
		for lo < hi && all[lo] < more {
			lo++
		}
		for lo < hi && all[hi-1] > more {
			hi--
		}
	}
	return lo, hi
}

// mayBegin reports whether the key of item i may begin with a prefix, as far as its hint tells.
func (n *node) mayBegin(i int, prefix string) bool {
	rest, ok := strings.CutPrefix(prefix, n.common())
	if !ok {
		return strings.HasPrefix(n.common(), prefix)
	}
	return len(rest) < hintBytes || hintOf(rest) == n.slots[i].hint()
}

// hasTies reports whether two items have the same hint.
func (n *node) hasTies() bool {
	for i := 1; i < n.len(); i++ {
		if n.slots[i].hint() == n.slots[i-1].hint() {
			return true
		}
	}
	return false
}

// sharpen lengthens the prefix of a node whose hints have ties. If that is possible, it reads all
// keys.
func (t *tree) sharpen(n *node) {
	if !n.hasTies() {
		return
	}
	var room, other [rankRoom]byte
	first, last := t.key(&room, n.slots[0].cell()), t.key(&other, n.slots[n.n-1].cell())
	shared := min(commonLength(first, last), maxPrefix)
	if shared == int(n.shared) {
		return
	}
	n.shared = uint8(copy(n.prefix[:], first[:shared]))
	t.warm(n.items())
	for i, s := range n.items() {
		n.setSlot(i, s.cell(), t.key(&room, s.cell())[shared:])
	}
}
