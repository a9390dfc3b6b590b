package state

import (
	"iter"
	"slices"
)

// Cut deletes a range of rows without a version or a journal entry for each. It takes their items
// out of the trees and leaves them unchanged: they are detached. Rollback puts them back, and later
// commits free them, once no View from before the cut is left.
//
// A detached item stays in the index by hash until it is freed, or its key is written again. So
// while a collection has such items, a lookup confirms its result in the tree by key, and a View
// from before the cut reads only its own tree.

// Cutter deletes ranges of the rows of a Space, and frees their memory.
type Cutter struct{ *Space }

// cut is the record of one call of Cut. It takes 8 bytes for each row and tree.
type cut struct {
	shares   []share // that of the collection first, then those of its columns and orders
	epoch    uint64
	previous uint64 // collection.lastCut before it
	isHidden bool   // Written leaves it out
}

// share is what a cut has taken from a collection, a column or an order.
type share struct {
	of    *collection
	live  int
	sum   uint64
	bytes int64
	cells [][]slot // its items or entries that are not freed yet; none for a column
}

func (h *share) all() iter.Seq[cell] {
	return func(yield func(cell) bool) {
		for _, cells := range h.cells {
			for _, s := range cells {
				if !yield(s.cell()) {
					return
				}
			}
		}
	}
}

// add records an item or an entry that has left its tree.
func (h *share) add(at cell) {
	if n := len(h.cells); n == 0 || len(h.cells[n-1]) == cap(h.cells[n-1]) {
		h.cells = append(h.cells, make([]slot, 0, min(fan*(n+1), chunkSize)))
	}
	h.cells[len(h.cells)-1] = append(h.cells[len(h.cells)-1], slotOf(at, 0))
}

// countKeys adds to the bytes of the share of an order what its rows count in that order.
func (h *share) countKeys() {
	var room [rankRoom]byte
	t := &h.of.order
	for _, slots := range h.cells {
		for part := range slices.Chunk(slots, fan) {
			t.warm(part)
			for _, s := range part {
				h.bytes += entryBytes + int64(len(t.key(&room, s.cell())))
			}
		}
	}
}

// Range is the rows with ranks from Lo to before Hi in an order.
type Range struct {
	Order
	Lo, Hi int
	Row    string // the prefix of AppendRow, if all of them have the same
}

// Cut deletes the rows of a range, with their stamps. Each stamp of the collection must have a row.
// A View of writes that were rolled back must not be read afterwards.
func (s Cutter) Cut(r Range) { s.cut(r, false) }

// Clear is Cut for all rows of a collection, which Written does not report.
func (s Cutter) Clear(number int) {
	s.cut(Range{Order: Order{Number: number}, Hi: s.collections[number].live}, true)
}

func (s Cutter) cut(r Range, isHidden bool) {
	if r.Lo == r.Hi {
		return
	}
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.Space.noteCut(r)
	c := s.collections[r.Number]
	k := cut{epoch: s.epoch, previous: c.lastCut, isHidden: isHidden}
	if r.By == "" && c.order.age != 0 {
		k.shares = []share{s.cutPlain(c, r)}
	} else {
		k.shares = s.cutOrdered(c, r)
	}
	for _, h := range k.shares {
		h.of.live, h.of.sum, h.of.bytes = h.of.live-h.live, h.of.sum-h.sum, h.of.bytes-h.bytes
		s.digest -= h.sum
	}
	c.detached, c.lastCut = c.detached+r.Hi-r.Lo, s.epoch
	s.detached += r.Hi - r.Lo
	s.moves, s.latest = s.moves+1, itemRef{}
	s.journal.push(change{itemRef: itemRef{in: c}, cuts: true, was: uint64(len(s.cuts))})
	s.cuts = append(s.cuts, k)
	for _, o := range c.orders {
		s.reviseFaults(c, o)
	}
}

// cutPlain takes rows out of a collection without orders and columns.
func (s Cutter) cutPlain(c *collection, r Range) share {
	leaves := c.order.prune(r.Lo, r.Hi)
	h := share{of: c, live: r.Hi - r.Lo, cells: make([][]slot, len(leaves))}
	for i, leaf := range leaves {
		t := leaf.tally
		if t.age != c.order.age {
			t = s.sumUp(c, leaf.slots, 0)
		}
		h.sum, h.bytes, h.cells[i] = h.sum+t.sum, h.bytes+t.bytes, leaf.slots
	}
	return h
}

// cutOrdered takes rows out of all trees of a collection.
func (s Cutter) cutOrdered(c *collection, r Range) []share {
	shares := []share{{of: c, live: r.Hi - r.Lo}}
	for _, column := range s.collections {
		if column.host == c {
			shares = append(shares, share{of: column})
		}
	}
	columns := len(shares)
	for i := range columns {
		for _, o := range shares[i].of.orders {
			shares = append(shares, share{of: o})
		}
	}
	source := &shares[slices.IndexFunc(shares, func(h share) bool { return h.of.by == r.By })]
	for _, leaf := range source.of.order.prune(r.Lo, r.Hi) {
		source.cells = append(source.cells, leaf.slots)
		s.sever(shares[:columns], leaf.slots)
	}
	rows := share{of: source.of, cells: slices.Clone(source.cells)}
	for i := range shares {
		h := &shares[i]
		if h.of.host == nil && (h != source || h.of.isEach) {
			s.removeSevered(h, sortedBy(shares[:columns], h.of), &rows, r)
		}
		if h.of.order.entries {
			h.countKeys()
		}
	}
	return shares
}

// sortedBy returns the collection or column that has an order, or nil if o is not an order.
func sortedBy(shares []share, o *collection) *collection {
	for _, h := range shares {
		if slices.Contains(h.of.orders, o) {
			return h.of
		}
	}
	return nil
}

// sever flags the rows of a leaf, and adds them to the shares of their collection and its columns.
func (s Cutter) sever(shares []share, leaf []slot) {
	sums := s.sumUp(shares[0].of, leaf, severed)
	shares[0].sum, shares[0].bytes = shares[0].sum+sums.sum, shares[0].bytes+sums.bytes
	for i := 1; i < len(shares); i++ {
		h := &shares[i]
		for _, slot := range leaf {
			at := s.rowOf(slot.cell())
			if st := s.rareOf(s.item(at)).stamps[h.of.slot]; st != 0 {
				h.live, h.sum = h.live+1, h.sum+st.hash(h.of.seed, s.key(at))
			}
		}
	}
}

// removeSevered takes the severed rows out of the tree of a share, which sorts the values of a
// collection unless that is nil. If they are most of their owner's rows, it rebuilds that part.
func (s Cutter) removeSevered(h *share, values *collection, rows *share, r Range) {
	t := &h.of.order
	lo, _ := t.rank(r.Row)
	hi, _ := t.rank(r.Row + beyond)
	if hi-lo > 2*(r.Hi-r.Lo) {
		for at := range rows.all() {
			s.removeRow(h, values, s.rowOf(at))
		}
		return
	}
	leaves := t.prune(lo, hi)
	for i, leaf := range leaves {
		var isSevered [fan]flags
		for j, slot := range leaf.slots { // apart, so that the cache misses overlap
			isSevered[j] = s.item(s.rowOf(slot.cell())).flags & severed
		}
		for j, slot := range leaf.slots {
			if isSevered[j] != 0 {
				h.add(slot.cell())
			} else {
				t.set(slot.cell())
			}
		}
		leaves[i] = piece{}
	}
}

// removeRow takes one row out of the tree of a share.
func (s Cutter) removeRow(h *share, values *collection, at cell) {
	o, key := h.of, s.key(at)
	switch {
	case values == nil:
		h.add(o.order.delete(key, at))
	case key >= o.sorted:
	case o.isEach:
		entries, _ := entriesOf(o.by, key, s.shown(values, at, liveEpoch))
		for _, entry := range entries {
			if _, found := o.order.rank(text(entry)); found { // else it was in the range itself
				h.add(o.order.delete(text(entry), 0))
			}
		}
	default:
		var room [rankRoom]byte
		if rank, ok := RankOf(room[:0], o.by, key, s.shown(values, at, liveEpoch)); ok {
			h.add(o.order.delete(text(rank), at))
		}
	}
}

// reviseFaults deletes the faults of an index that a cut has removed. Only an index that is being
// built has any.
func (s Cutter) reviseFaults(c, o *collection) {
	if o.faults == nil {
		return
	}
	fault := cursor{t: &o.faults.order}
	for from := ""; fault.seek(from, forwards); {
		key := fault.key()
		from = key + "\x00"
		kind, what := key[:1], key[1:]
		if kind == unfitFault && c.order.lookUp(what) == 0 ||
			kind == duplicateFault && !o.hasDuplicates(what) {
			s.noteFault(o, kind, what, false)
		}
	}
}

// CutRows returns the number of rows that Cut and Clear have deleted since a mark.
func (s Cutter) CutRows(mark int) (rows int) {
	if len(s.cuts) == 0 {
		return 0
	}
	for i := mark; i < s.journal.len(); i++ {
		if ch := s.journal.at(i); ch.cuts {
			rows += s.cuts[ch.was].shares[0].live
		}
	}
	return rows
}

// undoCut reverts the newest cut.
func (s Cutter) undoCut() {
	k := s.cuts[len(s.cuts)-1]
	s.cuts = slices.Delete(s.cuts, len(s.cuts)-1, len(s.cuts))
	rows := &k.shares[0]
	c := rows.of
	for at := range rows.all() {
		it := s.item(at)
		if it.flags&evicted != 0 {
			hash := s.keyHash(raw(s.key(at)))
			s.evict(c, hash, s.key(at)) // the item of a write that is rolled back already
			c.items.add(hash, at)
		}
		it.flags &^= severed | evicted
	}
	for _, h := range k.shares {
		h.of.live, h.of.sum, h.of.bytes = h.of.live+h.live, h.of.sum+h.sum, h.of.bytes+h.bytes
		s.digest += h.sum
		for at := range h.all() {
			h.of.order.set(at)
		}
	}
	c.detached, c.lastCut = c.detached-rows.live, k.previous
	s.detached -= rows.live
	s.moves, s.latest = s.moves+1, itemRef{}
}

// evict takes the item of a key out of the index, if there is one, for another with that key.
func (s Cutter) evict(c *collection, hash uint64, key string) {
	if at := c.items.find(hash, key); at != 0 {
		c.items.remove(hash, at)
		s.item(at).flags |= evicted
	}
}

// attached returns an item that the index of c has, or zero if it is detached.
func (s Cutter) attached(c *collection, at cell) cell {
	if at != 0 && s.item(at).flags&ordered != 0 && c.order.lookUp(s.key(at)) != at {
		return 0
	}
	return at
}

// lookUp returns the item of a key, or zero.
func (t *tree) lookUp(key string) cell {
	n := t.root
	if n == nil {
		return 0
	}
	for n.isBranch() {
		n = n.branch().kids[t.kidFor(n, key)]
	}
	if i, found := t.find(n, key); found {
		return n.slots[i].cell()
	}
	return 0
}

// precedesCut reports whether the view is older than a cut of the rows of c.
func (v *View) precedesCut(c *collection) bool { return v.epoch < c.holder().lastCut }

// ownTree returns the tree by key that the holder of c had when the view was made.
func (v *View) ownTree(c *collection) tree {
	t := tree{space: v.s}
	if i := slices.Index(v.all, c.holder()); i >= 0 {
		t.root = v.roots[i]
	}
	return t
}

// findAmongDetached is find for a collection whose holder has detached items.
func (v *View) findAmongDetached(c *collection, key []byte) cell {
	if v.precedesCut(c) {
		t := v.ownTree(c)
		return t.lookUp(text(key))
	}
	return v.s.Cuts.attached(c.holder(), c.holder().items.find(v.s.keyHash(key), text(key)))
}

// Unfreed returns about the number of deleted rows, past versions and entries of dropped orders
// whose memory is not freed yet. It depends on Views, so it differs between replicas.
func (s Cutter) Unfreed() int {
	n := s.detached + s.stale.n
	for _, o := range s.dropped {
		n += o.order.count() + fan*len(o.remains)
	}
	return n
}

// Free is Commit, and frees up to n more of what Unfreed counts.
func (s Cutter) Free(n int) {
	s.callHook()
	if s.shared() {
		s.mu.Lock()
		defer s.mu.Unlock()
	}
	s.commit(n)
}

// freeCuts frees about n items and entries of committed cuts that no view precedes.
func (s Cutter) freeCuts(n int) {
	for n > 0 && len(s.cuts) > 0 && !s.hasViewBefore(s.cuts[0].epoch) {
		k := &s.cuts[0]
		if len(k.shares) == 0 {
			s.cuts[0], s.cuts = cut{}, s.cuts[1:]
			continue
		}
		h := &k.shares[len(k.shares)-1] // the rows are last, so that they count until the end
		if len(h.cells) == 0 || h.of.order.hashed {
			*h, k.shares = share{}, k.shares[:len(k.shares)-1]
			continue
		}
		for _, slot := range h.cells[0] {
			if at := slot.cell(); isEntry(at) {
				s.slab.free(at)
			} else if !h.of.order.entries {
				s.freeDetached(itemRef{h.of, at})
			}
		}
		n -= len(h.cells[0])
		h.cells[0], h.cells = nil, h.cells[1:]
	}
}

// freeDetached makes a detached item blank, and removes it unless sweep will.
func (s Cutter) freeDetached(p itemRef) {
	it := s.item(p.at)
	if it.newestPast() != 0 {
		s.prune(p, it)
	}
	s.slab.free(it.val)
	it.val = 0
	s.setRare(it, rare{})
	it.flags &^= ordered | severed | tallied
	p.in.detached--
	s.detached--
	if it.flags&queued == 0 {
		s.remove(p)
	}
}
