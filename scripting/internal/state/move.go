package state

import "strings"

// A move copies a cell out of a sparse block, and corrects the addresses in the current trees and
// in the index by hash. It changes nodes in place, because the copy means the same to every view.
// Older views may still have strings in the former cell, or nodes with its address. So that cell is
// freed only when they have ended, and a former item leads to the new one.

// vacated has the former cells of what was moved while there were views.
type vacated struct {
	batches []vacatedBatch // oldest first
	cells   int
	bytes   int64
}

type vacatedBatch struct {
	epoch uint64 // of the moves
	cells []cell
}

// minVacated is the number of vacated cells from which moves may wait for views to end.
const minVacated = 128 << 10

// holdsTooManyVacated reports whether the lists of vacated take over 1/32 of the memory in use.
func (s *Space) holdsTooManyVacated() bool {
	return int64(s.compaction.vacated.cells) > max(s.inUse/32/8, minVacated)
}

// vacate frees a cell that was moved, now or once the present views have ended.
func (s *Space) vacate(at cell) {
	if len(s.views) == 0 {
		s.slab.free(at)
		return
	}
	v := &s.compaction.vacated
	if n := len(v.batches); n == 0 || v.batches[n-1].epoch != s.epoch ||
		len(v.batches[n-1].cells) == chunkSize {
		v.batches = append(v.batches, vacatedBatch{epoch: s.epoch})
	}
	last := &v.batches[len(v.batches)-1]
	last.cells = append(last.cells, at)
	v.cells, v.bytes = v.cells+1, v.bytes+int64(s.sizeOf(at))
}

// freeVacated frees about n vacated cells that no view reaches, and returns their number.
func (s *Space) freeVacated(n int) (freed int) {
	v := &s.compaction.vacated
	for freed < n && len(v.batches) > 0 && !s.hasViewBefore(v.batches[0].epoch) {
		for _, at := range v.batches[0].cells {
			v.cells, v.bytes, freed = v.cells-1, v.bytes-int64(s.sizeOf(at)), freed+1
			s.slab.free(at)
		}
		v.batches[0], v.batches = vacatedBatch{}, v.batches[1:]
	}
	return freed
}

// moveFrom moves the rows of a collection, or the entries of an order, from a key on. It returns
// the work that it has done, and the key to continue from, which is empty at the end.
func (s *Space) moveFrom(c *collection, key string, work int) (done int, next string) {
	if c.order.hashed { // it has only items, which move with their collection
		return 0, ""
	}
	at, sorted := cursor{t: &c.order}, s.withColumns(c)
	for in := at.seek(key, forwards); in; in = at.move(forwards) {
		if done >= work {
			var room [rankRoom]byte
			return done, strings.Clone(c.order.key(&room, at.item()))
		}
		done++
		if from := at.item(); !c.order.entries {
			done += s.moveRow(sorted, &at)
		} else if isEntry(from) && s.isSparse(from) {
			at.replace(s.moveCell(from))
			done += moveWork
		}
	}
	return done, ""
}

// withColumns returns a collection, followed by its columns.
func (s *Space) withColumns(c *collection) []*collection {
	all := []*collection{c}
	for _, column := range s.collections {
		if column.host == c {
			all = append(all, column)
		}
	}
	return all
}

// moveCell moves a cell that is not an item.
func (s *Space) moveCell(from cell) cell {
	to := s.copyOf(from)
	s.vacate(from)
	return to
}

// moveRow moves those cells of a row that are in sparse blocks, and returns the work. all is the
// result of withColumns.
func (s *Space) moveRow(all []*collection, at *cursor) (work int) {
	it := s.item(at.item())
	if it.flags&queued != 0 { // Space.stale has its address, and past versions may share its value
		if s.isSparse(at.item()) || s.isSparse(it.val) {
			s.compaction.skippedAt = s.epoch
		}
		return 0
	}
	if s.isSparse(it.val) {
		it.val = s.moveCell(it.val)
		work += moveWork + it.val.len()/bytesPerWork
	}
	if from := it.stampCell(); s.isSparse(from) {
		it.packRare(outside | uint64(s.moveCell(from)>>lengthBits))
		work += moveWork
	}
	if s.isSparse(at.item()) {
		work += s.moveItem(all, at)
	}
	return work
}

// moveItem moves the item at a cursor of the tree by key, and returns the work.
func (s *Space) moveItem(all []*collection, at *cursor) (work int) {
	from := at.item()
	to := s.copyOf(from)
	key := s.key(to)
	at.replace(to)
	all[0].items.move(s.keyHash(raw(key)), from, to)
	work = moveWork + seekWork
	for _, c := range all {
		for _, o := range c.orders {
			if key < o.sorted {
				work += seekWork * s.redirect(o, to, s.shown(c, to, liveEpoch))
			}
		}
	}
	s.moves, s.latest = s.moves+1, itemRef{}
	it := s.item(from)
	it.val, it.flags = to, moved
	it.setEpoch(maxEpoch) // so that every view asks pastAt
	it.packRare(0)
	s.vacate(from)
	return work
}

// redirect gives an order the new cell of a row with this value, and returns the number of places.
func (s *Space) redirect(o *collection, row cell, val string) int {
	if o.isEach {
		keys, _ := entriesOf(o.by, s.key(row), val)
		for _, key := range keys {
			o.order.redirect(text(key), row)
		}
		return len(keys)
	}
	key, has := RankOf(o.arrival[:0], o.by, s.key(row), val)
	o.arrival = key[:0]
	if has {
		o.order.redirect(text(key), row)
	}
	return 1
}

// redirect sets the row of a key, which must exist.
func (t *tree) redirect(key string, row cell) {
	at := cursor{t: t}
	at.seek(key, forwards)
	if isEntry(at.item()) {
		t.space.entry(at.item()).row = row
	} else {
		at.replace(row)
	}
}

// replace puts a copy of the item or entry in its place, also in the branches above.
func (c *cursor) replace(to cell) {
	from := c.item()
	for _, step := range c.path[:c.depth] {
		if s := &step.n.slots[step.i]; s.cell() == from {
			*s = slotOf(to, s.hint())
		}
	}
}

// move replaces an item by its copy.
func (x *index) move(hash uint64, from, to cell) {
	if !x.replace(hash, entryOf(hash, from), entryOf(hash, to)) {
		delete(x.others, x.slab.key(from)) // that string is in the former cell
		x.others[x.slab.key(to)] = to
	}
}
