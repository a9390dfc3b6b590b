package state

import "unsafe"

// The tree of an order by value has entries instead of items. An entry never changes, and Views
// keep the roots of trees. So entries need no versions and no index by hash: a new row costs the
// order one small cell and one slot in a tree.

// entry is the head of a cell; its key in the order follows upon length.
type entry struct {
	row    cell   // the item that it stands for
	epoch  uint64 // the epoch in which it was made
	length uint16 // the length of the key
}

const entryKeyOffset = int(unsafe.Offsetof(entry{}.length)) + 2

// entryBytes is what an entry counts beyond its key. Like rowBytes, it must never change.
const entryBytes = rowBytes + 8

// hasEntries reports whether the tree of an order has entries.
func hasEntries(by string) bool { return by != "" && by != ByHash }

func (s *Space) entry(at cell) *entry { return (*entry)(s.slab.at(at)) }

// entryKey returns the key of an entry. It is valid until the entry is freed.
func (s *Space) entryKey(at cell) string {
	e := s.entry(at)
	return unsafe.String((*byte)(unsafe.Add(unsafe.Pointer(e), entryKeyOffset)), e.length)
}

// enter adds an entry for a row to an order, which must not have the key.
func (s *Space) enter(o *collection, key []byte, row cell) {
	at := s.slab.alloc(entryKeyOffset + len(key))
	*s.entry(at) = entry{row: row, epoch: s.epoch, length: uint16(len(key))}
	copy(raw(s.entryKey(at)), key)
	o.order.set(at)
	o.bytes += entryBytes + int64(len(key))
	s.journal.push(change{itemRef: itemRef{o, at}, enters: true})
}

// leave removes the entry of a key from an order, which must have it.
func (s *Space) leave(o *collection, key []byte) {
	at := o.order.delete(text(key))
	o.bytes -= entryBytes + int64(len(key))
	s.journal.push(change{itemRef: itemRef{o, at}})
}

// undoEntry reverts enter or leave.
func (s *Space) undoEntry(ch *change) {
	o, key := ch.in, s.entryKey(ch.at)
	if bytes := entryBytes + int64(len(key)); ch.enters {
		o.order.delete(key)
		o.bytes -= bytes
		s.dead = append(s.dead, ch.at)
	} else {
		o.order.set(ch.at)
		o.bytes += bytes
	}
}

// retire frees an entry that has left its order, or leaves that to sweep if a view may show it.
func (s *Space) retire(p itemRef) {
	if s.needed(s.entry(p.at).epoch, s.epoch) {
		s.stale.push(stale{p, s.epoch})
	} else {
		s.slab.free(p.at)
	}
}
