package state

import (
	"encoding/binary"
	"unsafe"
)

// item is the head of a cell, of 23 bytes; the key follows upon flags. The epoch and the rare
// fields have 48 bits each, in two parts.
type item struct {
	val      cell // zero: deleted, and kept for a view
	epochLow uint32
	epochTop uint16
	length   uint16 // the length of the key
	rareLow  uint32 // see item.rare
	rareTop  uint16
	flags    flags
}

const keyOffset = int(unsafe.Offsetof(item{}.flags)) + 1

// maxEpoch is the greatest epoch that fits into an item.
const maxEpoch = 1<<48 - 1

type flags uint8

const (
	ordered flags = 1 << iota // in collection.order: it has a value
	faded                     // in collection.gone: it has no value, but a past or a stamp
	dying                     // in Space.dying
	queued                    // in Space.stale
	tallied                   // a tally may include its value
	severed                   // Cut removes it from all trees
	evicted                   // not in the index: another item has its key
	moved                     // only older views reach it, and val is its new cell; see moveItem
)

func (s *slab) item(at cell) *item { return (*item)(s.at(at)) }

// key returns the key of an item. It is valid until the item is removed.
func (s *slab) key(at cell) string {
	head := s.at(at)
	return unsafe.String((*byte)(unsafe.Add(head, keyOffset)), (*item)(head).length)
}

// epoch returns the epoch of the last write.
func (it *item) epoch() uint64 { return uint64(it.epochLow) | uint64(it.epochTop)<<32 }

func (it *item) setEpoch(e uint64) { it.epochLow, it.epochTop = uint32(e), uint16(e>>32) }

// blank reports whether the item has no value, no stamp and no past version.
func (it *item) blank() bool { return it.val == 0 && it.rare() == 0 }

// rare has the fields that most items lack.
type rare struct {
	past   cell // the newest past version
	stamps stamps
}

// The 48 bits of item.rare are a kind and a number. Zero means no past and no stamp.
const (
	onlyExpires = (1 + expiresSlot) << rareBits // the number is the integer of the only stamp
	onlyChanged = (1 + changedSlot) << rareBits // likewise
	outside     = 3 << rareBits                 // the number is the address of a cell with stamps
	inPast      = outside | 1<<(rareBits-1)     // it is that of the newest past; see past.present

	rareBits = 46
	rareMask = 1<<rareBits - 1
)

func (it *item) rare() uint64 { return uint64(it.rareLow) | uint64(it.rareTop)<<32 }

func (it *item) packRare(r uint64) { it.rareLow, it.rareTop = uint32(r), uint16(r>>32) }

// stampCell returns the cell that has only the stamps of an item, or zero.
func (it *item) stampCell() cell {
	if r := it.rare(); r&inPast == outside {
		return cell(r-outside) << lengthBits
	}
	return 0
}

// newestPast returns the newest past version of an item, or zero.
func (it *item) newestPast() cell {
	if r := it.rare(); r >= inPast {
		return cell(r-inPast) << lengthBits
	}
	return 0
}

func (s *slab) rareOf(it *item) (r rare) {
	switch packed := it.rare(); {
	case packed >= inPast:
		return rare{it.newestPast(), s.past(it.newestPast()).present}
	case packed >= outside:
		r.stamps = *(*stamps)(s.at(it.stampCell()))
	case packed != 0:
		r.stamps[packed>>rareBits-1] = stampOf(int64(packed & rareMask))
	}
	return r
}

// setRare sets the rare fields of an item. Its stamps have a cell only while they need one.
func (s *slab) setRare(it *item, r rare) {
	at, packed := it.stampCell(), r.pack()
	if packed == outside {
		if at == 0 {
			at = s.alloc(int(unsafe.Sizeof(r.stamps)))
		}
		*(*stamps)(s.at(at)) = r.stamps
		packed |= uint64(at >> lengthBits)
	} else if at != 0 {
		s.free(at)
	}
	if r.past != 0 {
		s.past(r.past).present = r.stamps
	}
	it.packRare(packed)
}

// pack returns item.rare for these fields, without the address if they are outside.
func (r rare) pack() uint64 {
	expires, changed := r.stamps[expiresSlot], r.stamps[changedSlot]
	switch {
	case r.past != 0:
		return inPast | uint64(r.past>>lengthBits)
	case expires == 0 && changed == 0:
		return 0
	case expires == 0 && uint64(changed.integer()) <= rareMask:
		return onlyChanged | uint64(changed.integer())
	case changed == 0 && uint64(expires.integer()) <= rareMask:
		return onlyExpires | uint64(expires.integer())
	}
	return outside
}

// maxRehashed is the length of a row up to which its hash is computed again when the row changes.
// The value of a longer row has the hash behind it in its cell, which costs it little memory.
const maxRehashed = 96

// cellBytes returns the size of the cell for a value of n bytes.
func (it *item) cellBytes(n int) int {
	if int(it.length)+n > maxRehashed {
		return n + 8
	}
	return n
}

// store copies a value of an item into a cell of cellBytes, and returns that with the value's hash.
func (s *slab) store(p itemRef, to cell, val []byte) (cell, uint64) {
	h, room := uint64(0), raw(s.text(to.withLen(s.item(p.at).cellBytes(len(val)))))
	if p.in.by == "" {
		h = hash(p.in.seed, s.key(p.at), text(val))
	}
	if copy(room, val) < len(room) {
		binary.LittleEndian.PutUint64(room[len(val):], h)
	}
	return to.withLen(len(val)), h
}

// hashOf returns what an item with this value adds to the digest.
func (s *slab) hashOf(p itemRef, val cell) uint64 {
	if val == 0 || p.in.by != "" {
		return 0
	}
	if size := s.item(p.at).cellBytes(val.len()); size > val.len() {
		return word(s.text(val.withLen(size))[val.len():])
	}
	return hash(p.in.seed, s.key(p.at), s.text(val))
}
