package state

import (
	"math/bits"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A column is a collection of integers that is stored in the items of another one, its host, under
// the same keys. That saves an item, a value and a slot in a tree for each row, and the cache
// misses of finding them. It is a layout in memory only: digests, snapshots, views and rollbacks
// treat a column as any collection, except that it has no ranks in the order by key.
//
// The collections NAME@expires and NAME@changed are columns, if they follow the collection NAME.
// An item may have a stamp without a value; it is in collection.gone then. A write to a column
// makes a version of the item that shares the cell of its value with the version before.

// The suffixes of the names of columns.
const (
	ExpiresColumn = "@expires"
	ChangedColumn = "@changed"
)

// stamps are the integers of an item in the columns of its collection, by collection.slot.
type stamps [2]stamp

const (
	expiresSlot = iota
	changedSlot
)

// stamp is an integer with its sign bit inverted. Zero is none.
type stamp uint64

func stampOf(n int64) stamp { return stamp(n) ^ 1<<63 }

func (st stamp) integer() int64 { return int64(st ^ 1<<63) }

// parseStamp converts an encoded integer, or an empty value. It returns false for other values.
func parseStamp(val []byte) (stamp, bool) {
	if len(val) == 0 {
		return 0, true
	}
	r := value.NewReader(val)
	t, err := r.Next()
	n, ok := value.Integer(t.Number)
	return stampOf(n), ok && err == nil && t.Kind == value.Number
}

// maxStamp is the maximum length of an encoded stamp.
const maxStamp = 9

// appendTo appends the encoded integer, or nothing.
func (st stamp) appendTo(dst []byte) []byte {
	if st == 0 {
		return dst
	}
	return value.AppendNumber(dst, float64(st.integer()))
}

// String returns the encoded integer, or an empty string.
func (st stamp) String() string {
	var room [maxStamp]byte
	return string(st.appendTo(room[:0]))
}

// hash returns the hash of the encoded integer as the value of a key, or zero.
func (st stamp) hash(seed uint64, key string) uint64 {
	if st == 0 {
		return 0
	}
	if st.isUsual() {
		return st.finish(absorb(begin(seed, len(key), usualBytes), key))
	}
	var room [maxStamp]byte
	return hash(seed, key, text(st.appendTo(room[:0])))
}

// isUsual reports whether the encoding is 0xce and four bytes, as that of most indexes is.
func (st stamp) isUsual() bool { return uint64(st.integer())-1<<16 < 1<<32-1<<16 }

// usualBytes is the length of a stamp that isUsual.
const usualBytes = 5

// finish is the last step of the hash of a stamp that isUsual; h has absorbed the key.
func (st stamp) finish(h uint64) uint64 {
	return fold((0xce|uint64(bits.ReverseBytes32(uint32(st)))<<8)^mixC, h)
}

// findHost makes a new collection a column of one of those before it, if its name says so.
func (c *collection) findHost(before []*collection) {
	for slot, suffix := range [...]string{expiresSlot: ExpiresColumn, changedSlot: ChangedColumn} {
		name, ok := strings.CutSuffix(c.name, suffix)
		if !ok || slices.IndexFunc(before, hasName(c.name)) >= 0 {
			continue
		}
		if i := slices.IndexFunc(before, hasName(name)); i >= 0 && before[i].host == nil {
			c.host, c.slot = before[i], slot
			c.host.order.age = 0
		}
	}
}

func hasName(name string) func(*collection) bool {
	return func(c *collection) bool { return c.name == name }
}

// holder returns the collection that has the items of c.
func (c *collection) holder() *collection {
	if c.host != nil {
		return c.host
	}
	return c
}

// setColumn is setIn for a column.
func (s *Space) setColumn(c *collection, q *Sought, val []byte) {
	st, ok := parseStamp(val)
	if !ok {
		panic("state: a value of " + c.name + " is not an integer")
	}
	at := s.locate(c.host, q)
	if st == 0 && (at == 0 || s.rareOf(s.item(at)).stamps[c.slot] == 0) {
		s.noteMiss(c, q.Key)
		return
	}
	if at == 0 {
		at = s.insert(c.host, q.hash, q.Key)
	}
	p, it := itemRef{c.host, at}, s.item(at)
	old := s.rareOf(it).stamps[c.slot]
	for _, o := range c.orders {
		if s.key(at) < o.sorted {
			var room [maxStamp]byte
			s.move(o, at, text(old.appendTo(room[:0])), text(val))
		}
	}
	was := change{itemRef: itemRef{c, at}, was: uint64(old), epoch: it.epoch()}
	s.keepPast(s.journal.push(was), it)
	it.setEpoch(s.epoch)
	s.restamp(c, at, st)
	s.settle(p, it)
}

// restamp changes the stamp of an item in a column, and updates counts and digests.
func (s *Space) restamp(c *collection, at cell, st stamp) {
	r := s.rareOf(s.item(at))
	slot := &r.stamps[c.slot]
	change := st.hash(c.seed, s.key(at)) - slot.hash(c.seed, s.key(at))
	c.sum += change
	s.digest += change
	if *slot != 0 {
		c.live--
	}
	if st != 0 {
		c.live++
	}
	*slot = st
	s.setRare(s.item(at), r)
}

// Stamping says what a write does to the columns of its row.
type Stamping struct {
	Changed int // the number of the column that gets the index of the write; 0: none
	Expires int // the number of the column from which the key is deleted; 0: none
}

// SetStamped is SetSought of a value that is not empty, with the writes to columns.
func (s *Space) SetStamped(q *Sought, val []byte, to Stamping, index int64) {
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.set(q, val)
	s.setStamps(q, to, index)
}

func (s *Space) setStamps(q *Sought, to Stamping, index int64) {
	if to.Expires != 0 {
		s.set(&Sought{Number: to.Expires, Key: q.Key, hash: q.hash}, nil)
	}
	if to.Changed != 0 {
		var room [maxStamp]byte
		s.set(&Sought{Number: to.Changed, Key: q.Key, hash: q.hash}, stampOf(index).appendTo(room[:0]))
	}
}

// stampAt is setStamps for an item that Put has just written, so that no view shows its version and
// nothing is rolled back. It reports whether a time may have been deleted.
func (s *Space) stampAt(q *Sought, at cell, to Stamping, index int64) (deleted bool) {
	host, it := s.collections[q.Number], s.item(at)
	r := s.rareOf(it)
	if c := s.collections[to.Expires]; c.host == host && r.stamps[expiresSlot] == 0 {
		to.Expires = 0
	}
	c, was, now := s.collections[to.Changed], r.stamps[changedSlot], stampOf(index)
	switch key := text(q.Key); {
	case to.Expires != 0 || c.host != host || len(c.orders) > 0:
		s.setStamps(q, to, index)
	case was.isUsual() && now.isUsual(): // restamp, with one pass over the key
		h := begin(c.seed, len(key), usualBytes)
		if n := len(key); n >= 8 && n <= 16 { // absorb, without its two calls
			h = fold(word(key)^mixC, word(key[n-8:])>>(8*(16-n))^h)
		} else {
			h = absorb(h, key)
		}
		change := now.finish(h) - was.finish(h)
		c.sum, s.digest = c.sum+change, s.digest+change
		if it.rare() >= outside {
			r.stamps[changedSlot] = now
			s.setRare(it, r)
		} else {
			it.packRare(onlyChanged | uint64(index))
		}
	default:
		s.restamp(c, at, now)
	}
	return to.Expires != 0
}

// Integer is Get for a collection of integers. It allocates nothing.
func (v *View) Integer(number int, key []byte) (n int64, ok bool) {
	c := v.all[number]
	if c.host == nil {
		val, _ := v.Get(number, key)
		st, ok := parseStamp(raw(val))
		return st.integer(), ok && st != 0
	}
	v.recordRow(number, key)
	v.lock()
	defer v.unlock()
	at := v.find(c, key)
	if at == 0 {
		return 0, false
	}
	st := v.s.stampsAt(at, v.epoch)[c.slot]
	return st.integer(), st != 0
}
