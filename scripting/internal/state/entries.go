package state

import (
	"bytes"
	"strings"
	"unsafe"
)

// The tree of an index has the items of short rows themselves. When hints do not decide, it
// computes their keys from the values that its view shows. So a write takes its item out of the
// tree before the value changes, and puts it in afterwards: see depart and arrive.
//
// Other rows are represented by entries, which store the key: see needsEntry. So are all rows in
// orders by value and by lists. An entry never changes, and Views keep the roots of trees, so
// entries need no versions and no index by hash.

// entry is the head of a cell; its key in the order follows upon length.
type entry struct {
	row    cell   // the item that it stands for
	epoch  uint64 // the epoch in which it was made
	length uint16 // the length of the key
}

const entryKeyOffset = int(unsafe.Offsetof(entry{}.length)) + 2

// entryBytes is what an item counts in an order, beyond its key there. Like rowBytes, it must never
// change.
const entryBytes = rowBytes + 8

// entryMark is the length in the cell of an entry. That of an item is zero.
const entryMark = 1 << slotShift

// maxShort is the length of a value beyond which its row has entries.
const maxShort = 256

// rankRoom is the length up to which a key in an order is built on the stack.
const rankRoom = 128

func isEntry(at cell) bool { return at&entryMark != 0 }

func (s *slab) entry(at cell) *entry { return (*entry)(s.at(at)) }

// entryKey returns the key of an entry. It is valid until the entry is freed.
func (s *slab) entryKey(at cell) string {
	e := s.entry(at)
	return unsafe.String((*byte)(unsafe.Add(unsafe.Pointer(e), entryKeyOffset)), e.length)
}

// rowOf returns the item that a cell of a tree stands for.
func (s *slab) rowOf(at cell) cell {
	if isEntry(at) {
		return s.entry(at).row
	}
	return at
}

// newTree returns an empty tree of an order, for a view of this epoch.
func (s *Space) newTree(by string, epoch uint64) tree {
	hashed := by == ByHash
	return tree{space: s, by: by, epoch: epoch, hashed: hashed, entries: by != "" && !hashed}
}

// key returns the key by which the tree sorts an item or an entry. It may use the memory of room.
func (t *tree) key(room *[rankRoom]byte, at cell) string {
	s := t.space
	switch {
	case t.hashed:
		return text(hashRank(room[:0], s.key(at)))
	case !t.entries:
		return s.key(at)
	case isEntry(at):
		return s.entryKey(at)
	}
	row, key := splitRow(s.key(at))
	ranks, _ := rankFields(append(room[:0], row...), t.by, s.slab.text(s.valueAt(at, t.epoch)))
	return text(append(ranks, key...))
}

// warm reads what the keys of some slots are made from, so that the cache misses overlap.
func (t *tree) warm(slots []slot) {
	if !t.entries {
		return
	}
	var room [fan]cell
	rows := room[:0]
	for _, s := range slots {
		if !isEntry(s.cell()) {
			rows = append(rows, s.cell())
		}
	}
	t.space.warmRows(rows)
}

// depart begins to move an item from the rank of its old value in an order to that of the new one.
// Either may be empty. The item must still have the old value, if there is one.
func (s *Space) depart(o *collection, at cell, old, val string) {
	if o.order.hashed {
		s.moveHashed(o, at, old != "", val != "")
		return
	}
	if o.isEach {
		s.moveEach(o, at, old, val)
		return
	}
	var room [rankRoom]byte
	key := s.key(at)
	was, had := RankOf(room[:0], o.by, key, old)
	now, has := RankOf(o.arrival[:0], o.by, key, val)
	o.arrival = now[:0]
	if had && has && bytes.Equal(was, now) && (!o.needsEntry(now, val) || o.needsEntry(was, old)) {
		return
	}
	if had {
		s.leave(o, was, at)
	}
	if o.faults != nil && (!had || !has) {
		s.noteFault(o, unfitFault, key, !has && isUnfit(o.by, val))
	}
	if has {
		o.arrival = now
	}
}

// arrive ends the move, once the item has its new value.
func (s *Space) arrive(o *collection, at cell) {
	if key := o.arrival; len(key) > 0 {
		o.arrival = key[:0]
		s.enter(o, key, at)
	}
}

// move is depart and arrive for an item that is new in the order, or for the order of a column.
func (s *Space) move(o *collection, at cell, old, val string) {
	s.depart(o, at, old, val)
	s.arrive(o, at)
}

// needsEntry reports whether a row with this key in an order and this value gets an entry. An item
// stands for itself only if its key is short and all its fields take the fast path, because scripts
// are not charged for the rows that a search passes.
func (c *collection) needsEntry(key []byte, val string) bool {
	if !c.hasItems || len(val) > maxShort || len(key) > rankRoom {
		return true
	}
	var room [rankRoom]byte
	for name := range strings.SplitSeq(c.by[len(byIndex):len(c.by)-1], "\x00") {
		if _, ok := rankPlain(room[:0], scanField(val, name)); !ok {
			return true
		}
	}
	return false
}

// enter adds a row to an order, which must not have the key.
func (s *Space) enter(o *collection, key []byte, row cell) {
	at := row
	if o.needsEntry(key, s.text(s.item(row).val)) {
		at = s.newEntry(key, row)
	}
	o.order.setAs(at, text(key))
	o.bytes += entryBytes + int64(len(key))
	s.journal.push(change{itemRef: itemRef{o, at}, enters: true})
	s.noteDuplicates(o, key, row)
}

func (s *Space) newEntry(key []byte, row cell) cell {
	at := s.slab.alloc(entryKeyOffset + len(key)).withLen(entryMark)
	*s.entry(at) = entry{row: row, epoch: s.epoch, length: uint16(len(key))}
	copy(raw(s.entryKey(at)), key)
	return at
}

// leave removes a row from an order, which must have it under this key.
func (s *Space) leave(o *collection, key []byte, row cell) {
	at := o.order.delete(text(key), row)
	o.bytes -= entryBytes + int64(len(key))
	s.journal.push(change{itemRef: itemRef{o, at}})
	if o.faults != nil && o.faults.live > 0 {
		s.noteDuplicates(o, key, row)
	}
}

// undoEntry reverts enter or leave.
func (s *Space) undoEntry(ch *change) {
	var room [rankRoom]byte
	o, key := ch.in, ch.in.order.key(&room, ch.at)
	if !ch.enters {
		o.order.setAs(ch.at, key)
		o.bytes += entryBytes + int64(len(key))
		return
	}
	o.order.delete(key, ch.at)
	o.bytes -= entryBytes + int64(len(key))
	if isEntry(ch.at) {
		s.dead = append(s.dead, ch.at)
	}
}

// retire frees an entry that has left its order, or leaves that to sweep if a view may show it. It
// does nothing for an item.
func (s *Space) retire(p itemRef) {
	switch {
	case !isEntry(p.at):
	case s.needed(s.entry(p.at).epoch, s.epoch):
		s.stale.push(stale{p, s.epoch})
	default:
		s.slab.free(p.at)
	}
}
