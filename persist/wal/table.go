package wal

import "github.com/tidelock-raft/tidelock/core"

// slot is the position of an entry. A slot of length zero is empty.
type slot struct {
	term    core.Term
	segment uint32 // number
	offset  uint32 // of the record, in the segment
	length  uint32 // of the record
	sum     uint32 // of the record, including the chain before it
}

// chunkSlots is the number of slots that are allocated together, 12 KiB.
const chunkSlots = 512

type chunk [chunkSlots]slot

// table holds the slots of a group's entries by index, 24 bytes for each. Growing copies no slots,
// and empty chunks may be nil.
type table struct {
	low    core.Index // the first index of chunks[0], a multiple of chunkSlots
	chunks []*chunk
}

// at returns the slot of i, or an empty one.
func (t *table) at(i core.Index) slot {
	if i < t.low || (i-t.low)/chunkSlots >= core.Index(len(t.chunks)) {
		return slot{}
	}
	if c := t.chunks[(i-t.low)/chunkSlots]; c != nil {
		return c[i%chunkSlots]
	}
	return slot{}
}

// put sets the slot of i.
func (t *table) put(i core.Index, s slot) {
	if len(t.chunks) == 0 {
		t.low = i - i%chunkSlots
	}
	if i < t.low { // after damage
		low := i - i%chunkSlots
		t.chunks, t.low = append(make([]*chunk, (t.low-low)/chunkSlots), t.chunks...), low
	}
	n := int((i - t.low) / chunkSlots)
	for n >= len(t.chunks) {
		t.chunks = append(t.chunks, nil)
	}
	if t.chunks[n] == nil {
		t.chunks[n] = new(chunk)
	}
	t.chunks[n][i%chunkSlots] = s
}

// forget empties the slots lo … hi-1 and calls dropped for each that was not empty.
func (t *table) forget(lo, hi core.Index, dropped func(slot)) {
	lo, hi = max(lo, t.low), min(hi, t.low+core.Index(len(t.chunks))*chunkSlots)
	for i := lo; i < hi; i++ {
		c := t.chunks[(i-t.low)/chunkSlots]
		if c == nil {
			i += chunkSlots - 1 - i%chunkSlots
		} else if s := &c[i%chunkSlots]; s.length > 0 {
			dropped(*s)
			*s = slot{}
		}
	}
}

// trim frees the chunks outside of lo … hi-1.
func (t *table) trim(lo, hi core.Index) {
	for len(t.chunks) > 0 && t.low+chunkSlots <= lo {
		t.chunks[0] = nil
		t.chunks, t.low = t.chunks[1:], t.low+chunkSlots
	}
	for n := len(t.chunks); n > 0 && t.low+core.Index(n-1)*chunkSlots >= hi; n-- {
		t.chunks[n-1] = nil
		t.chunks = t.chunks[:n-1]
	}
}
