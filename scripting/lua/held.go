package lua

import (
	"math"
	"strings"
	"unsafe"
)

// leastFree is the share of the limit of memory, as a divisor, that a count has to leave free for
// there to be another. Otherwise a call near its limit would do little else than count.
const leastFree = 8

// LimitHeld makes the limit of memory apply to what a call holds at a time, from the next call on.
// Otherwise it applies to all that the call allocates. The VM must be watched, and so its results
// must not be replicated; see Watch.
//
// Whenever half of the free memory is used up, the VM counts the values that the call can reach,
// and gives the rest back. It does so only between host functions, whose values it cannot see.
func (vm *VM) LimitHeld() { vm.limitsHeld = true }

// isCountDue reports whether the values of the call are to be counted at the next opportunity.
func (vm *VM) isCountDue() bool { return vm.limitsHeld && vm.memory < vm.countAt }

// countHeld gives back the memory of the values that the call cannot reach any more.
func (f *Frame) countHeld() {
	vm := f.vm
	c := census{seen: map[unsafe.Pointer]bool{}, copies: map[Value]Value{}}
	c.limit = vm.limits.Bytes
	c.addAll(vm.stack[:min(f.base+window, len(vm.stack))])
	for g := f; g != nil; g = g.prev {
		if g.fn != nil {
			c.open = append(c.open, fromClosure(g.fn))
		}
	}
	c.finish()
	freed := max(0, vm.limits.Bytes-c.bytes-vm.memory)
	vm.memory, vm.freed = vm.memory+freed, vm.freed+freed
	vm.countAt = vm.memory / 2
	if vm.memory < vm.limits.Bytes/leastFree {
		vm.countAt = math.MinInt64
	}
}

// census adds up the memory of values, and of all that they refer to. It replaces each string by a
// copy, because a short one may keep a long one alive of which it is a part.
type census struct {
	bytes  int64
	limit  int64   // beyond it nothing is given back, so nothing is copied
	open   []Value // tables, functions and cells to look into
	seen   map[unsafe.Pointer]bool
	copies map[Value]Value // of long strings
}

func (c *census) addAll(values []Value) {
	for i := range values {
		c.add(&values[i])
	}
}

func (c *census) add(v *Value) {
	switch {
	case v.IsString():
		*v = c.copyOf(*v)
	case v.p != nil && !c.seen[v.p]:
		c.seen[v.p], c.open = true, append(c.open, *v)
	}
}

func (c *census) copyOf(s Value) Value {
	if known, ok := c.copies[s]; ok {
		return known
	}
	if c.bytes += int64(len(s.Text())); c.bytes > c.limit {
		return s // parts of one string cost nothing, and their copies could be of any size
	}
	own := String(strings.Clone(s.Text()))
	if isLong(s) {
		c.copies[s], c.copies[own] = own, own
	}
	return own
}

// finish counts the open values. What is frozen does not belong to the call.
func (c *census) finish() {
	for len(c.open) > 0 {
		v := c.open[len(c.open)-1]
		c.open = c.open[:len(c.open)-1]
		switch {
		case v.isCell():
			c.bytes += cellBytes
			c.add(&v.cell().v)
		case v.n == tagClosure && !v.closure().frozen:
			c.bytes += closureBytes + int64(len(v.closure().upvalues))*valueBytes
			c.addAll(v.closure().upvalues)
		case v.Source() != nil:
			c.bytes += tableBytes
			if s, ok := v.Source().(interface{ FilledBytes() int }); ok {
				c.bytes += int64(s.FilledBytes())
			}
		case v.n == tagTable && !v.Table().frozen:
			c.addTable(v.Table())
		case v.n == tagNative, v.n == tagObject:
			c.bytes += hostBytes
		}
	}
}

// hostBytes is an estimate for a function or an object of the host, such as an iterator.
const hostBytes = 2 << 10

func (c *census) addTable(t *Table) {
	c.bytes += tableBytes + int64(cap(t.list))*valueBytes + int64(cap(t.entries))*entryBytes +
		4*int64(len(t.slots))
	c.addAll(t.list)
	for i := range t.entries {
		c.add(&t.entries[i].key)
		c.add(&t.entries[i].value)
	}
	if t.meta != nil {
		c.add(new(FromTable(t.meta)))
	}
	if t.nulls != nil {
		c.add(new(FromTable(t.nulls.Names)))
	}
}
