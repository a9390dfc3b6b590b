package state

import (
	"runtime"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/garbage"
)

// To enter rows into an order one by one costs several cache misses for each. A new order is built
// faster by sorting all its keys, and filling the leaves from the left. That needs memory for a
// list of the rows.

const (
	// For each row, a build needs a sortable, a slot, and perhaps an entry of about this size.
	sortableBytes, slotBytes, usualEntryBytes = headBytes + 8, 12, 64
	// largeList is the size of the list from which the memory of the process is looked at.
	largeList = 4 << 20
)

// bulk builds a new order.
type bulk struct {
	s      *Space
	o      *collection
	fields []string // of an order that may have items
	rows   []sortable
	rank   []byte
}

// sortAtOnce builds a new order, and commits. If the process has no memory for that, it does
// nothing and returns false.
func (s *Space) sortAtOnce(c *collection, by string) bool {
	places, each := s.placesIn(c, by), sortableBytes+slotBytes
	if by != ByHash && (!isIndex(by) || isEach(by)) {
		each += usualEntryBytes
	}
	isLarge := places*sortableBytes >= largeList
	if isLarge && !(garbage.HasRoom(places*each) && garbage.Prepare(places*sortableBytes)) {
		return false
	}
	s.build(c, by, places)
	if isLarge {
		runtime.GC() // so that the next order gets the memory of this list
	}
	return true
}

// placesIn returns an upper bound for the length of an order of a collection.
func (s *Space) placesIn(c *collection, by string) (n int) {
	if !isEach(by) {
		return c.live
	}
	s.Live().ascend(c, "", func(key string, at cell) bool {
		entries, _ := EachSize(by, key, s.shown(c, at, liveEpoch))
		n += entries
		return true
	})
	return n
}

// build is sortAtOnce for an order with at most so many places.
func (s *Space) build(c *collection, by string, places int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	b := bulk{s: s, o: s.orderBy(c, by), rows: make([]sortable, 0, places)}
	if b.o.hasItems {
		b.fields = strings.Split(by[len(byIndex):len(by)-1], "\x00")
	}
	s.Live().ascend(c, "", func(key string, at cell) bool {
		if val := s.shown(c, at, liveEpoch); val != "" && !b.addPlain(at, key, val) {
			b.addAny(at, key, val)
		}
		return true
	})
	t := &b.o.order
	t.sortRows(b.rows, 0)
	if strings.HasPrefix(by, byUnique) {
		b.noteDuplicates()
	}
	for rows := range slices.Chunk(b.rows, packed) {
		if leaf := t.leafOf(rows); t.root == nil {
			t.root = leaf
		} else {
			t.raise(t.appendLeaf(t.root, leaf))
		}
	}
	b.o.sorted = beyond
	s.commit(0)
}

// addPlain adds a row that needs no entry, and reports whether it is one. It is RankOf and
// needsEntry in one pass.
func (b *bulk) addPlain(at cell, key, val string) bool {
	if b.fields == nil || len(val) > maxShort {
		return false
	}
	row, own := splitRow(key)
	b.rank = append(b.rank[:0], row...)
	for _, name := range b.fields {
		var ok bool
		if b.rank, ok = rankPlain(b.rank, scanField(val, name)); !ok {
			return false
		}
	}
	if b.rank = append(b.rank, own...); len(b.rank) > rankRoom {
		return false
	}
	b.add(at, b.rank, key)
	return true
}

// addAny adds any other row.
func (b *bulk) addAny(at cell, key, val string) {
	o := b.o
	if o.isEach {
		ranks, f := entriesOf(o.by, key, val)
		for _, rank := range ranks {
			b.add(b.s.newEntry(rank, at), rank, key)
		}
		if f == breaks {
			b.s.noteFault(o, unfitFault, key, true)
		}
		return
	}
	var has bool
	switch b.rank, has = RankOf(b.rank[:0], o.by, key, val); {
	case has && o.order.hashed:
		b.add(at, b.rank, key)
	case has:
		b.add(b.s.newEntry(b.rank, at), b.rank, key)
	case o.faults != nil && isUnfit(o.by, val):
		b.s.noteFault(o, unfitFault, key, true)
	}
}

// add adds an item or an entry with this key in the order, for the row of a key.
func (b *bulk) add(at cell, rank []byte, key string) {
	_, own := splitRow(key)
	b.rows = append(b.rows, sortable{at: at | cell(len(rank)-len(own))})
	b.rows[len(b.rows)-1].setHead(text(rank))
	if b.o.order.entries {
		b.o.bytes += entryBytes + int64(len(rank))
	}
}

// noteDuplicates records the ranks that neighbours have in common.
func (b *bulk) noteDuplicates() {
	t := &b.o.order
	var room, other [rankRoom]byte
	for i := 1; i < len(b.rows); i++ {
		x, y := &b.rows[i-1], &b.rows[i]
		if x.head.common(&y.head) < min(x.ranksLen(), headBytes) {
			continue
		}
		ranks := t.key(&room, x.cell())[:x.ranksLen()]
		if strings.HasPrefix(t.key(&other, y.cell()), ranks) {
			b.s.noteFault(b.o, duplicateFault, ranks, true)
		}
	}
}

// leafOf returns a new leaf with sorted rows.
func (t *tree) leafOf(rows []sortable) *node {
	var room, other [rankRoom]byte
	leaf := newNode(0, t.space.epoch)
	first, last := t.key(&room, rows[0].cell()), t.key(&other, rows[len(rows)-1].cell())
	shared := copy(leaf.prefix[:], first[:commonLength(first, last)])
	leaf.n, leaf.shared = uint8(len(rows)), uint8(shared)
	if shared+hintBytes <= headBytes {
		for i := range rows {
			leaf.slots[i] = slotOf(rows[i].cell(), rows[i].head.hintAt(shared))
		}
		return leaf
	}
	t.warmSortables(rows)
	for i := range rows {
		leaf.setSlot(i, rows[i].cell(), t.key(&room, rows[i].cell())[shared:])
	}
	return leaf
}

// appendLeaf is extend for a whole leaf.
func (t *tree) appendLeaf(n, leaf *node) (right *node) {
	if !n.isBranch() {
		return leaf
	}
	b, i := n.branch(), n.len()-1
	added := t.appendLeaf(b.kids[i], leaf)
	t.refresh(b, i)
	return t.adopt(b, i+1, added, true)
}
