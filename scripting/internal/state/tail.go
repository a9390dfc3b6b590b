package state

import (
	"encoding/binary"
	"slices"
	"sort"
)

// tail has the pairs that Append has added to a collection, in the order of their keys. They have
// no items: a history that grows at one end and shrinks at the other needs no index, no tree and no
// versions. It is a layout in memory only.
//
// Bytes that were written never change, and neither do the elements of full. So a copy of the
// struct is a view that needs no lock, and the garbage collector frees what no copy shows. A ring
// that used its memory again would have to wait for views, or copy for them.
//
// Invariants: 1. its keys are greater than those of the items; 2. no segment in full is empty;
// 3. open is empty only if first is, and first only if full is.
type tail struct {
	first segment // the oldest pairs
	full  []segment
	open  segment // the newest pairs; it grows within its capacity
	last  string  // the greatest key, unless the tail is empty
}

// segment is a sequence of pairs. Numbers are little endian.
//
//	0   hash, as of an item   8 bytes
//	8   length of the key     4
//	12  length of the value   4
//	16  key, value
type segment []byte

const (
	pairHead    = 16
	segmentSize = 8 << 10 // bytes, unless one pair has more; Page searches a segment linearly
)

// cut returns the first pair, and the others.
func (g segment) cut() (Pair, segment) {
	middle := pairHead + int(binary.LittleEndian.Uint32(g[8:]))
	end := middle + int(binary.LittleEndian.Uint32(g[12:]))
	return Pair{text(g[pairHead:middle]), text(g[middle:end])}, g[end:]
}

// Append is Put for a history. It is fast if the key is greater than all others of the collection,
// which must have no orders and no columns. Len, Page, digests, snapshots and copies include such
// pairs; Get, Last and ranks do not, and only Shift may delete them.
func (s *Space) Append(number int, key, val []byte) {
	c := s.collections[number]
	if c.tail == nil {
		c.tail = &tail{}
	}
	if !c.endsBefore(text(key)) {
		s.spill(number)
		s.Set(number, key, val)
		s.Commit()
		return
	}
	h := hash(c.seed, text(key), text(val))
	c.log.noteUnknown()
	c.tail.push(h, key, val)
	c.live, c.sum, s.digest = c.live+1, c.sum+h, s.digest+h
}

// endsBefore reports whether all keys of a collection with a tail are less than this one.
func (c *collection) endsBefore(key string) bool {
	if len(c.tail.open) > 0 {
		return c.tail.last < key
	}
	at := cursor{t: &c.order}
	return !at.seek(key, forwards)
}

// spill turns the pairs of a tail into items.
func (s *Space) spill(number int) {
	for c := s.collections[number]; len(c.tail.open) > 0; {
		p := s.pop(c)
		s.Set(number, raw(p.Key), raw(p.Val))
	}
}

// Shift deletes the first pairs from the key lo on, for as long as drops returns true, and commits.
// lo must not be greater than a key that was passed to Append. A pair is valid during its call.
func (s *Space) Shift(number int, lo string, drops func(Pair) bool) {
	defer s.Commit()
	c := s.collections[number]
	for at := (cursor{t: &c.order}); at.seek(lo, forwards); {
		if !drops(Pair{at.key(), s.shown(c, at.item(), liveEpoch)}) {
			return
		}
		s.Set(number, raw(at.key()), nil)
	}
	for c.tail != nil && len(c.tail.open) > 0 {
		if p, _ := c.tail.oldest().cut(); !drops(p) {
			return
		}
		s.pop(c)
	}
}

// pop removes the first pair of a tail.
func (s *Space) pop(c *collection) (p Pair) {
	c.log.noteUnknown()
	t := c.tail
	h := binary.LittleEndian.Uint64(t.oldest())
	c.live, c.sum, s.digest = c.live-1, c.sum-h, s.digest-h
	if len(t.first) == 0 {
		p, t.open = t.open.cut()
		return p
	}
	if p, t.first = t.first.cut(); len(t.first) == 0 && len(t.full) > 0 {
		t.first, t.full = t.full[0], slices.Clone(t.full[1:]) // or the array would keep the segment
	}
	return p
}

func (t *tail) oldest() segment {
	if len(t.first) > 0 {
		return t.first
	}
	return t.open
}

func (t *tail) push(hash uint64, key, val []byte) {
	if size := pairHead + len(key) + len(val); size > cap(t.open)-len(t.open) {
		if len(t.first) == 0 {
			t.first = t.open
		} else {
			t.full = append(t.full, t.open)
		}
		t.open = make(segment, 0, max(size, segmentSize))
	}
	g := binary.LittleEndian.AppendUint64(t.open, hash)
	g = binary.LittleEndian.AppendUint32(g, uint32(len(key)))
	g = binary.LittleEndian.AppendUint32(g, uint32(len(val)))
	g = append(g, key...)
	t.last, t.open = text(g[len(g)-len(key):]), append(g, val...)
}

// frozen returns a copy for a view, or nil for nil.
func (t *tail) frozen() *tail {
	if t == nil {
		return nil
	}
	return new(*t)
}

// segment returns first, those in full, and open, by their number from 0.
func (t *tail) segment(i int) segment {
	switch {
	case i == 0:
		return t.first
	case i <= len(t.full):
		return t.full[i-1]
	}
	return t.open
}

// page is View.Page.
func (t *tail) page(dst []Pair, lo, hi string, n int) []Pair {
	if len(t.open) == 0 || t.last < lo {
		return dst
	}
	from := sort.Search(len(t.full)+1, func(i int) bool {
		next, _ := t.segment(i + 1).cut()
		return next.Key > lo
	})
	for i := from; i <= len(t.full)+1; i++ {
		for g := t.segment(i); len(g) > 0; {
			var p Pair
			if p, g = g.cut(); n <= 0 || hi != "" && p.Key >= hi {
				return dst
			}
			if p.Key >= lo {
				dst, n = append(dst, p), n-1
			}
		}
	}
	return dst
}
