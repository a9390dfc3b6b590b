package lua

import (
	"hash/maphash"
	"math"
)

// Table is a table of Lua. list has the values of the keys 1 to n. entries has all other keys, in
// the order in which they were first set. So the order of next depends only on the operations on
// the table, not on hashes.
//
// Invariants:
//  1. The last element of list is not nil.
//  2. The key len(list)+1 is not in entries, or its value there is nil.
//  3. slots is nil if cap(entries) ≤ maxLinear; keys are then searched linearly. Otherwise slots is
//     a hash table with open addressing. A slot has the index of an entry plus one, or zero.
type Table struct {
	list    []Value
	entries []entry
	slots   []int32
	meta    *Table
	nulls   *Nulls
	frozen  bool
	tag     Tag
	lastNil uint8    // see EndsInNil
	nils    fieldSet // see NilField

	deferred bool // it is a Deferred that has not been filled
}

// entry is a key with its value. A removed key keeps its entry, with the value nil, until entries
// grows.
type entry struct{ key, value Value }

// has reports whether k is the key of e. The caller must have replaced -0 by 0.
func (e *entry) has(k Value) bool {
	return e.key.n == k.n && (e.key.p == k.p || k.IsString() && e.key.Text() == k.Text())
}

// maxLinear is the maximum capacity of entries that is searched linearly.
const maxLinear = 8

// minusZero is Value.n of the number -0.
const minusZero = ^uint64(1 << 63)

// seeds has the seed of hash.
var seeds = [...]maphash.Seed{maphash.MakeSeed()}

// hash returns the hash of a key. It differs between processes, which scripts cannot observe.
// So they cannot choose keys that collide either.
func hash(k Value) uint32 {
	switch {
	case k.IsString():
		return uint32(maphash.String(seeds[0], k.Text()))
	case k.p != nil:
		return uint32(maphash.Comparable(seeds[0], k.p))
	}
	return uint32(maphash.Comparable(seeds[0], k.n))
}

// listIndex returns the index that the key k has in a list, or math.MaxUint if k is not a positive
// integer.
func listIndex(k Value) uint {
	if k.IsNumber() {
		if x := k.Float(); x >= 1 && x < 1<<31 && x == float64(int(x)) {
			return uint(int(x) - 1)
		}
	}
	return math.MaxUint
}

// Get returns t[k] without metamethods.
func (t *Table) Get(k Value) Value {
	if k.IsNumber() {
		x := k.Float()
		if i := uint(int(x) - 1); i < uint(len(t.list)) && float64(int(x)) == x {
			return t.list[i]
		}
		if x == 0 {
			k = number(0)
		}
	}
	if len(t.entries) == 0 {
		return Value{}
	}
	h := uint32(0)
	if t.slots != nil {
		h = hash(k)
	}
	return t.field(k, h)
}

// Field returns t[name] without metamethods.
func (t *Table) Field(name string) Value { return t.Get(String(name)) }

// Index returns t[i] without metamethods.
func (t *Table) Index(i int) Value {
	if uint(i-1) < uint(len(t.list)) {
		return t.list[i-1]
	}
	return t.Get(integer(i))
}

// Len returns #t.
func (t *Table) Len() int { return len(t.list) }

// Meta returns the metatable, or nil.
func (t *Table) Meta() *Table { return t.meta }

// field returns the value of a key in entries. h is the hash of the key.
func (t *Table) field(k Value, h uint32) Value {
	if i := t.find(k, h); i >= 0 {
		return t.entries[i].value
	}
	return Value{}
}

// find returns the index of a key in entries, or -1.
func (t *Table) find(k Value, h uint32) int {
	if t.slots == nil {
		for i := range t.entries {
			if t.entries[i].has(k) {
				return i
			}
		}
		return -1
	}
	mask := uint32(len(t.slots) - 1)
	for s := h & mask; ; s = (s + 1) & mask {
		i := int(t.slots[s]) - 1
		if i < 0 {
			return -1
		}
		if t.entries[i].has(k) {
			return i
		}
	}
}

// set sets t[k] = v without metamethods. k must be neither nil nor NaN.
func (t *Table) set(f *Frame, k, v Value) {
	if t.nulls != nil {
		t.nulls.forget(k)
	}
	i := listIndex(k)
	switch n := uint(len(t.list)); {
	case i < n:
		t.list[i] = v
		if i == n-1 && v.IsNil() {
			t.trim()
		}
		return
	case i == n && !v.IsNil():
		if len(t.entries) > 0 { // entries may have the key with the value nil
			t.put(f, k, Value{})
		}
		t.push(f, v)
		t.moveToList(f)
		return
	case v.IsNil() && i != math.MaxUint:
		t.noteNil(int(i) + 1)
	case v.IsNil():
		t.nils |= optionBit(k)
	}
	if k.n == minusZero {
		k = number(0)
	}
	t.put(f, k, v)
}

// push appends a value to the list.
func (t *Table) push(f *Frame, v Value) {
	if n := len(t.list); n == cap(t.list) {
		t.growList(f, grown(n))
	}
	t.list = append(t.list, v)
}

// grown returns the next capacity of a list.
func grown(room int) int { return max(4, 2*room) }

func (t *Table) growList(f *Frame, room int) {
	f.chargeBytes(int64(room) * valueBytes)
	t.list = append(make([]Value, 0, room), t.list...)
}

// trim removes nils from the end of the list.
func (t *Table) trim() {
	n := len(t.list)
	for n > 0 && t.list[n-1].IsNil() {
		n--
	}
	t.list = t.list[:n]
}

// moveToList moves the entries whose keys continue the list to the list.
func (t *Table) moveToList(f *Frame) {
	for len(t.entries) > 0 {
		k := integer(len(t.list) + 1)
		i := t.find(k, hash(k))
		if i < 0 || t.entries[i].value.IsNil() {
			return
		}
		v := t.entries[i].value
		t.entries[i].value = Value{}
		t.push(f, v)
	}
}

// put sets the value of a key in entries.
func (t *Table) put(f *Frame, k, v Value) {
	h := uint32(0)
	if t.slots != nil {
		h = hash(k)
	}
	if i := t.find(k, h); i >= 0 {
		t.entries[i].value = v
		return
	}
	if v.IsNil() {
		return
	}
	if len(t.entries) == cap(t.entries) {
		t.rehash(f)
		h = hash(k)
	}
	t.entries = append(t.entries, entry{k, v})
	if t.slots != nil {
		t.insertSlot(len(t.entries)-1, h)
	}
}

// insertSlot adds entry i, whose key has the hash h, to slots.
func (t *Table) insertSlot(i int, h uint32) {
	mask := uint32(len(t.slots) - 1)
	s := h & mask
	for t.slots[s] != 0 {
		s = (s + 1) & mask
	}
	t.slots[s] = int32(i + 1)
}

// rehash grows entries and slots, and drops removed keys.
func (t *Table) rehash(f *Frame) {
	live := 0
	for i := range t.entries {
		if !t.entries[i].value.IsNil() {
			live++
		}
	}
	t.reserve(f, max(4, 2*live))
}

// reserve allocates new entries with the capacity room, and copies those that were not removed.
func (t *Table) reserve(f *Frame, room int) {
	old := t.entries
	f.chargeBytes(int64(room) * entryBytes)
	for i := range old {
		f.surchargeKey(old[i].key) // it is hashed again
	}
	t.entries, t.slots = make([]entry, 0, room), nil
	for i := range old {
		if !old[i].value.IsNil() {
			t.entries = append(t.entries, old[i])
		}
	}
	if room <= maxLinear {
		return
	}
	slots := slotsFor(room)
	f.chargeBytes(int64(slots) * 4)
	t.slots = make([]int32, slots)
	for i := range t.entries {
		t.insertSlot(i, hash(t.entries[i].key))
	}
}

// slotsFor returns the number of slots for entries of this capacity.
func slotsFor(room int) int {
	slots := 16
	for slots < 2*room {
		slots *= 2
	}
	return slots
}
