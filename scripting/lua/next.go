package lua

import "math"

// entriesOffset is added to the index of an entry to make it a slot, as next counts them. It is
// greater than the length of any list.
const entriesOffset = 1 << 40

// next returns the first slot from i on whose value is not nil, with its key and value, or -1 at
// the end. The slots are 0 to len(list)-1 for the list, and then those from entriesOffset on for
// the entries.
func (t *Table) next(i int) (slot int, k, v Value) {
	for ; i < len(t.list); i++ {
		if !t.list[i].IsNil() {
			return i, integer(i + 1), t.list[i]
		}
	}
	for i = max(i, entriesOffset); i-entriesOffset < len(t.entries); i++ {
		if e := &t.entries[i-entriesOffset]; !e.value.IsNil() {
			return i, e.key, e.value
		}
	}
	return -1, Value{}, Value{}
}

// visited returns the number of slots that next has examined from the slot from to its result
// found, which is -1 at the end.
func (t *Table) visited(from, found int) int64 {
	slot := func(i int) int {
		if i < 0 {
			return len(t.list) + len(t.entries)
		}
		if i >= entriesOffset {
			return len(t.list) + i - entriesOffset
		}
		return min(i, len(t.list))
	}
	return int64(max(0, slot(found)-slot(from)))
}

// after returns the slot that follows a key, or -1 if the key was never in the table.
func (t *Table) after(k Value) int {
	if k.IsNil() {
		return 0
	}
	if i := listIndex(k); i < uint(len(t.list)) {
		return int(i) + 1
	}
	if k.n == minusZero {
		k = number(0)
	}
	if i := t.find(k, hash(k)); i >= 0 {
		return entriesOffset + i + 1
	}
	if listIndex(k) < math.MaxUint { // it was removed from the end of the list
		return entriesOffset
	}
	return -1
}

// All iterates over the keys and values in the order of next.
func (t *Table) All(yield func(k, v Value) bool) {
	for i, k, v := t.next(0); i >= 0; i, k, v = t.next(i + 1) {
		if !yield(k, v) {
			return
		}
	}
}

// Places returns the number of slots that an iteration examines, including removed keys.
func (t *Table) Places() int { return len(t.list) + len(t.entries) }

// Place returns the key and the value in a slot, from 0 to Places()-1 in the order of All. The
// value is nil if the key was removed.
func (t *Table) Place(i int) (k, v Value) {
	if i < len(t.list) {
		return integer(i + 1), t.list[i]
	}
	e := &t.entries[i-len(t.list)]
	return e.key, e.value
}

// Count returns the number of keys.
func (t *Table) Count() (n int) {
	for i := range t.list {
		if !t.list[i].IsNil() {
			n++
		}
	}
	for i := range t.entries {
		if !t.entries[i].value.IsNil() {
			n++
		}
	}
	return n
}

// IsFrozen reports whether the table and all within it are read-only, because the script has made
// them while it loaded.
func (t *Table) IsFrozen() bool { return t.frozen }

// List returns a table with a list of values, none of which may be nil. The table takes ownership
// of the slice. List charges nothing.
func List(list []Value) *Table { return &Table{list: list} }

// Map returns a table with capacity for a number of keys. It charges nothing.
func Map(keys int) *Table {
	t := &Table{}
	t.Reserve(keys)
	return t
}

// Fill sets t[k] = v in a table that was not passed to a script yet. It charges nothing.
func (vm *VM) Fill(t *Table, k, v Value) {
	steps, memory := vm.steps, vm.memory
	vm.steps, vm.memory = math.MaxInt64, math.MaxInt64
	t.set(&vm.first, k, v)
	vm.steps, vm.memory = steps, memory
}

// Discard declares that the running host function is done with its arguments and has kept no
// reference to them. If the last one was written as a table constructor, as in emit("t", {a = 1}),
// nothing else refers to that table, and the next constructor uses its memory. Prices are the same.
func (f *Frame) Discard(args []Value) {
	if n := f.callee.literal; n != 0 && n == len(args) {
		f.vm.recycle(args[n-1].Table())
	}
}

// recycle keeps a small table, to which nothing refers, for NewTable.
func (vm *VM) recycle(t *Table) {
	if cap(t.list) == 0 && t.slots == nil {
		clear(t.entries)
		t.entries, t.nils = t.entries[:0], 0
		vm.spare[cap(t.entries)] = t
	}
}

// Append appends a value to the list, and charges the memory.
func (f *Frame) Append(t *Table, v Value) { t.push(f, v) }
