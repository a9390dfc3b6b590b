package state

import "unsafe"

// MaxWarm is the maximum number of keys for Warm: slightly more than the cache misses that a
// processor can have outstanding.
const MaxWarm = 16

// Sought is a key of a collection and, after Warm or GetAll, its location.
type Sought struct {
	Number int
	Key    []byte // nil: nothing is sought
	Val    string // the value found by GetAll, valid as long as a result of Get; empty: none

	hash  uint64
	at    cell   // the cell of an item whose key has this hash
	moves uint64 // Space.moves at that time
}

// Warm reads one byte in each cache line of the first maxFetch bytes of a value.
const (
	maxFetch  = 512
	cacheLine = 64
)

// Warm reads the memory that writes to these keys will read, for up to MaxWarm keys. In a map that
// is larger than the caches, a write has four or five cache misses one after the other; Warm
// overlaps those of many keys. It does not change the state.
func (s *Space) Warm(sought []Sought) { s.warm(s.collections, sought) }

// Warm is Space.Warm for the reads of a view.
func (v *View) Warm(sought []Sought) {
	v.lock()
	defer v.unlock()
	v.s.warm(v.all, sought)
}

// warm is Warm for writer and readers. A processor overlaps the cache misses of a few dozen
// instructions, so the loops that read memory do little else. The result has no meaning; it keeps
// the compiler from removing the reads.
//
//go:noinline
func (s *Space) warm(all []*collection, sought []Sought) (warmth byte) {
	var blank bucket
	var none item
	var homes [MaxWarm]*bucket
	var items [MaxWarm]*item
	sought = sought[:min(len(sought), MaxWarm)]
	for i := range sought {
		homes[i] = &blank
		if q := &sought[i]; q.Key != nil {
			q.hash, q.moves = s.keyHash(q.Key), s.moves
			homes[i] = all[q.Number].items.home(q.hash)
		}
	}
	for i := range sought {
		warmth += byte(homes[i][0])
	}
	for i := range sought {
		items[i] = &none
		if q := &sought[i]; q.Key != nil {
			if q.at = all[q.Number].items.likely(q.hash); q.at != 0 {
				items[i] = s.item(q.at)
			}
		}
	}
	for i := range sought {
		warmth += byte(items[i].val) + byte(items[i].flags)
	}
	var vals [MaxWarm]string
	for i, it := range items[:len(sought)] {
		if it.val != 0 {
			vals[i] = s.slab.text(it.val.withLen(min(it.cellBytes(it.val.len()), maxFetch)))
		}
		warmth += *(*byte)(unsafe.Add(unsafe.Pointer(it), keyOffset-1+int(it.length))) // ends the key
		if at := it.newestPast(); at != 0 {
			warmth += byte(s.past(at).val) + byte(s.past(at).present[changedSlot])
		}
	}
	for _, val := range vals[:len(sought)] {
		for at := len(val) - 1; at > 0; at -= cacheLine {
			warmth += val[at]
		}
		if val != "" {
			warmth += val[0]
		}
	}
	return warmth
}

// warmRows is warm for items that are known.
//
//go:noinline
func (s *slab) warmRows(rows []cell) (warmth byte) {
	for _, at := range rows {
		it := s.item(at)
		warmth += byte(it.val) + byte(it.flags)
	}
	for _, at := range rows {
		if val := s.text(s.item(at).val); val != "" {
			warmth += val[0] + val[len(val)-1]
		}
	}
	return warmth
}

// warmStale is warm for the first items that sweep will prune.
//
//go:noinline
func (s *slab) warmStale(next []stale) (warmth byte) {
	var room [MaxWarm]cell
	items := room[:0]
	for _, st := range next[:min(len(next), MaxWarm)] {
		if !st.in.order.entries {
			items = append(items, st.at)
			warmth += byte(s.item(st.at).val) + byte(s.item(st.at).flags)
		}
	}
	var vals [MaxWarm]cell
	for i, it := range items {
		if at := s.item(it).newestPast(); at != 0 {
			vals[i] = s.past(at).val
			warmth += byte(s.past(at).present[changedSlot])
		}
	}
	for _, val := range vals {
		if val != 0 {
			warmth += *(*byte)(s.at(val))
		}
	}
	return warmth
}

// locate finds the item of a key. It is faster after Warm, if no item was added or removed since.
func (s *Space) locate(c *collection, q *Sought) cell {
	if c.detached > 0 {
		return s.recall(c, q.Key)
	}
	if q.at != 0 && q.moves == s.moves && s.key(q.at) == string(q.Key) {
		return q.at
	}
	return c.items.find(q.hash, text(q.Key))
}

// recall is index.find for the writer. Commands often read a row, write it and stamp it; only the
// first of these hashes the key and searches the index.
func (s *Space) recall(c *collection, key []byte) cell {
	if s.isLatest(c, key) {
		return s.latest.at
	}
	at := c.items.find(s.keyHash(key), text(key))
	if c.detached > 0 {
		at = s.Cuts.attached(c, at)
	}
	if at != 0 {
		s.latest = itemRef{c, at}
	}
	return at
}

func (s *Space) isLatest(c *collection, key []byte) bool {
	return s.latest.in == c && s.key(s.latest.at) == string(key)
}

// Put is SetSought and Commit of a value that is not empty, in a collection that is not a column.
// Nothing else may have been written since the last Commit.
func (s *Space) Put(q *Sought, val []byte) { s.PutStamped(q, val, Stamping{}, 0) }

// PutStamped is Put with the writes of SetStamped. It returns false if it has not changed the
// column to.Expires.
func (s *Space) PutStamped(q *Sought, val []byte, to Stamping, index int64) (deleted bool) {
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.notePut(q, val, to)
	c := s.collections[q.Number]
	at := s.locate(c, q)
	if at == 0 || !s.overwrite(itemRef{c, at}, val) {
		at = s.setIn(c, q, val)
	}
	if to != (Stamping{}) {
		deleted = s.stampAt(q, at, to, index)
	}
	if !s.settled() {
		s.commit(0)
	}
	return deleted
}

// overwrite writes a value in place, if it fits and no view needs the present one.
func (s *Space) overwrite(p itemRef, val []byte) bool {
	it := s.item(p.at)
	size := it.cellBytes(len(val))
	if len(p.in.orders) > 0 || it.val == 0 || size > maxShared ||
		granules(size) != granules(it.cellBytes(it.val.len())) || s.sharesValue(it) ||
		it.epoch() != s.epoch && s.needed(it.epoch(), s.epoch) {
		return false
	}
	was := s.hashOf(p, it.val)
	to, h := s.store(p, it.val, val)
	it.setEpoch(s.epoch)
	s.become(p.in, it, to, h-was)
	return true
}
