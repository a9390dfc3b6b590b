package state

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math/bits"
	"slices"
)

// sortable is an item or an entry with the beginning of its key in an order, which decides most
// comparisons without a cache miss.
type sortable struct {
	head head
	at   cell // with the length of the key up to the row's own in the bits of ranksMask
}

// head is a part of a key, padded with zeros, as big-endian words.
type head [headBytes / 8]uint64

const (
	headBytes = 24
	ranksMask = 1<<16 - 1
	// minRadix is the number of rows from which a radix sort is faster than comparisons.
	minRadix = 12
)

func (r *sortable) cell() cell    { return r.at &^ ranksMask }
func (r *sortable) ranksLen() int { return int(r.at & ranksMask) }

func (r *sortable) setHead(key string) {
	var padded [headBytes]byte
	copy(padded[:], key)
	for i := range r.head {
		r.head[i] = binary.BigEndian.Uint64(padded[8*i:])
	}
}

// common returns the number of bytes with which both heads begin.
func (h *head) common(other *head) int {
	for i := range h {
		if x := h[i] ^ other[i]; x != 0 {
			return 8*i + bits.LeadingZeros64(x)/8
		}
	}
	return headBytes
}

func (h *head) byteAt(i int) byte { return byte(h[uint(i)/8] >> (56 - uint(i)%8*8)) }

// hintAt is hintOf for the bytes from position i on.
func (h *head) hintAt(i int) uint32 {
	return uint32(h.byteAt(i))<<16 | uint32(h.byteAt(i+1))<<8 | uint32(h.byteAt(i+2))
}

// sortRows sorts rows in place, by a radix sort. Their keys begin with the same depth bytes, and
// their heads have those that follow.
func (t *tree) sortRows(rows []sortable, depth int) {
	if len(rows) < minRadix {
		t.insertionSort(rows)
		return
	}
	var differ head
	for i, first := 1, rows[0].head; i < len(rows); i++ {
		h := &rows[i].head
		differ[0] |= h[0] ^ first[0]
		differ[1] |= h[1] ^ first[1]
		differ[2] |= h[2] ^ first[2]
	}
	switch at := differ.common(&head{}); {
	case at < headBytes:
		var ends [256]int
		from := 0
		for _, end := range partition(rows, at, &ends) {
			if end-from > 1 {
				t.sortRows(rows[from:end], depth)
			}
			from = end
		}
	case depth < rankRoom:
		t.sortDeeper(rows, depth+headBytes)
	default:
		slices.SortFunc(rows, func(x, y sortable) int { return t.compare(&x, &y) })
	}
}

// partition sorts rows by one byte of their heads, and returns where the groups end.
func partition(rows []sortable, at int, ends *[256]int) []int {
	var next [256]int
	word, shift, lo, hi := at/8, uint(56-at%8*8)&63, 255, 0
	for i := range rows {
		x := int(byte(rows[i].head[word] >> shift))
		ends[x]++
		lo, hi = min(lo, x), max(hi, x)
	}
	for x, n := lo, 0; x <= hi; x++ {
		next[x], ends[x], n = n, n+ends[x], n+ends[x]
	}
	for isLeft := true; isLeft; { // the swaps do not depend on each other, so their misses overlap
		isLeft = false
		for x := lo; x <= hi; x++ {
			for i := next[x]; i < ends[x]; i++ {
				to := &next[byte(rows[i].head[word]>>shift)]
				rows[i], rows[*to] = rows[*to], rows[i]
				*to++
			}
			isLeft = isLeft || next[x] < ends[x]
		}
	}
	return ends[lo : hi+1]
}

// sortDeeper sorts rows with equal heads by their keys from depth on.
func (t *tree) sortDeeper(rows []sortable, depth int) {
	var room [rankRoom]byte
	was := rows[0].head
	for part := range slices.Chunk(rows, fan) {
		t.warmSortables(part)
		for i := range part {
			key := t.key(&room, part[i].cell())
			part[i].setHead(key[min(depth, len(key)):])
		}
	}
	t.sortRows(rows, depth)
	for i := range rows {
		rows[i].head = was
	}
}

func (t *tree) insertionSort(rows []sortable) {
	for i := 1; i < len(rows); i++ {
		for j := i; j > 0 && t.compare(&rows[j-1], &rows[j]) > 0; j-- {
			rows[j-1], rows[j] = rows[j], rows[j-1]
		}
	}
}

func (t *tree) compare(x, y *sortable) int {
	for i := range x.head {
		if x.head[i] != y.head[i] {
			return cmp.Compare(x.head[i], y.head[i])
		}
	}
	var room, other [rankRoom]byte
	return bytes.Compare(raw(t.key(&room, x.cell())), raw(t.key(&other, y.cell())))
}

// warmSortables is warm for at most fan rows.
func (t *tree) warmSortables(rows []sortable) {
	var slots [fan]slot
	for i := range rows {
		slots[i] = slotOf(rows[i].cell(), 0)
	}
	t.warm(slots[:len(rows)])
}
