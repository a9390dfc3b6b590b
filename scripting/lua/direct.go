package lua

import (
	"slices"

	"github.com/yuin/gopher-lua/ast"
)

// This file has faster forms of common calls and constructors. Their results, errors, steps and
// bytes are those of the general forms.

// Accessors are the methods get and set of one Object, without a lookup and without slices of
// arguments and results. They must not call the script.
type Accessors interface {
	// Get is o:get(key).
	Get(f *Frame, key Value) Value
	// Set is o:set(key, v), which has no results. It keeps no reference to v; see Frame.Discard.
	Set(f *Frame, key, v Value)
}

// accessor returns the evaluation of a call that Accessors may serve, or nil for other calls.
func (s *callSite) accessor() expr {
	switch {
	case s.method.IsNil():
	case s.method.Text() == "get" && len(s.args) == 1:
		return s.get
	case s.method.Text() == "set" && len(s.args) == 2:
		return s.set
	}
	return nil
}

// get evaluates receiver:get(key).
func (s *callSite) get(f *Frame) Value {
	self := s.receiver.get(f)
	o := self.Object()
	if o == nil || o.Accessors == nil {
		return s.callMethod(f, self)
	}
	key := s.args[0].get(f)
	f.line = s.location.line
	return o.Accessors.Get(f, key)
}

// set evaluates receiver:set(key, value).
func (s *callSite) set(f *Frame) Value {
	self := s.receiver.get(f)
	o := self.Object()
	if o == nil || o.Accessors == nil {
		return s.callMethod(f, self)
	}
	key := s.args[0].get(f)
	v := s.args[1].get(f)
	f.line = s.location.line
	o.Accessors.Set(f, key, v)
	if s.location.literal != 0 {
		f.vm.recycle(v.Table())
	}
	return Value{}
}

// callMethod evaluates a call whose receiver has been evaluated, and whose arguments have one value
// each.
func (s *callSite) callMethod(f *Frame, self Value) Value {
	f.r[s.at&(window-1)] = self
	fn := f.method(self, s)
	for i := range s.args {
		x := s.args[i].get(f)
		f.r[(s.at+1+i)&(window-1)] = x
	}
	return f.call(fn, s.at, 1+len(s.args), s.location)
}

// namedFields is a compiled constructor of a few fields with different short names, such as
// {a = x}. No key needs a search.
type namedFields struct {
	fields   []namedField
	location *location
}

type namedField struct {
	name  Value
	value node
	bit   fieldSet
}

// add adds a field of a constructor, if it is such a field.
func (r *namedFields) add(key, value node) {
	isSame := func(f namedField) bool { return Equal(f.name, key.value) }
	if key.known && key.value.IsString() && !isLong(key.value) && len(r.fields) < maxLinear &&
		!slices.ContainsFunc(r.fields, isSame) {
		r.fields = append(r.fields, namedField{key.value, value, optionBit(key.value)})
	}
}

// isAllOf reports whether add has accepted every field of a constructor.
func (r *namedFields) isAllOf(e *ast.TableExpr) bool {
	return len(r.fields) > 0 && len(r.fields) == len(e.Fields)
}

// make creates the table.
func (r *namedFields) make(f *Frame) Value {
	f.line = r.location.line
	made := f.NewTable(0, len(r.fields))
	for i := range r.fields {
		field := &r.fields[i]
		v := field.value.get(f)
		f.line = r.location.line
		if v.IsNil() {
			made.nils |= field.bit
		} else {
			made.entries = append(made.entries, entry{field.name, v})
		}
	}
	return FromTable(made)
}

// Entries returns the number of entries of a table that has no list and no metatable, and otherwise
// zero.
func (t *Table) Entries() int {
	if len(t.list) > 0 || t.meta != nil {
		return 0
	}
	return len(t.entries)
}

// Entry returns entry i, from 0. The value of a removed key is nil.
func (t *Table) Entry(i int) (k, v Value) { return t.entries[i].key, t.entries[i].value }

// TakeIfLeft is Take, but charges nothing if that would exceed a limit.
func (vm *VM) TakeIfLeft(steps, bytes int) bool {
	return vm.steps+vm.reserve >= int64(steps) && vm.memory >= int64(bytes) && vm.exceeded == "" &&
		vm.Take(steps, bytes)
}
