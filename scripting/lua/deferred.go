package lua

import "unsafe"

// Deferred is a table that is filled when it is first used, so that the host can pass on one that
// nothing has looked into. Value.Table fills it, and nothing else converts a Value to a table. So
// scripts cannot tell it from other tables, provided that the host has charged for it in advance.
type Deferred struct {
	table  Table // first: a Value refers to both
	source Source
}

// Source has the contents of a Deferred. For VM.LimitHeld, it may also have a method FilledBytes
// that returns the memory of the filled table as an int.
type Source interface {
	// Fill fills an empty table. It charges nothing and raises no error.
	Fill(t *Table)
}

// From returns the table as a value. It is called once.
func (d *Deferred) From(source Source) Value {
	d.table.deferred, d.source = true, source
	return FromTable(&d.table)
}

// Source returns the source of a Deferred that has not been filled, and nil for other values.
func (v Value) Source() Source {
	if v.n != tagTable || !(*Table)(v.p).deferred {
		return nil
	}
	return (*Deferred)(v.p).source
}

// fill fills the Deferred at p. It is apart so that Value.Table is inlined.
//
//go:noinline
func fill(p unsafe.Pointer) {
	d := (*Deferred)(p)
	d.table.deferred = false
	d.source.Fill(&d.table)
}

// Reserve gives an empty table the capacity that Map does. It charges nothing.
func (t *Table) Reserve(keys int) {
	if keys > 0 {
		t.entries = make([]entry, 0, keys)
	}
	if keys > maxLinear {
		t.slots = make([]int32, slotsFor(keys))
	}
}

// Add is VM.Fill for a string key that the table does not have and has capacity for, and a value
// that is not nil.
func (t *Table) Add(k, v Value) {
	t.entries = append(t.entries, entry{k, v})
	if t.slots != nil {
		t.insertSlot(len(t.entries)-1, hash(k))
	}
}

// SetList is List for an empty table.
func (t *Table) SetList(list []Value) { t.list = list }

// ChargeTable charges what NewTable does for an empty table.
func (f *Frame) ChargeTable() { f.chargeBytes(tableBytes) }

// ListPrice returns what Frame.NewTable charges for a list of n values.
func (vm *VM) ListPrice(n int) (steps, bytes int) {
	return vm.allocPrice(tableBytes + int64(n)*valueBytes)
}

// GrowthPrice returns what Frame.Append charges for a list that is full with n values, and the
// capacity after it. The capacity decides the price of later appends.
func (vm *VM) GrowthPrice(n int) (steps, bytes, room int) {
	steps, bytes = vm.allocPrice(int64(grown(n)) * valueBytes)
	return steps, bytes, grown(n)
}

// allocPrice returns what chargeBytes charges.
func (vm *VM) allocPrice(size int64) (steps, bytes int) {
	if vm.rules.WorstCasePrices {
		steps = allocSteps(size)
	}
	return steps, int(size)
}
