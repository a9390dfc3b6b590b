package language5

import (
	"math"

	lua "github.com/yuin/gopher-lua"

	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// handle is what a script holds of a collection.
type handle struct{ number int }

// declarations are the functions of the table state.
func (s *interpreter) declarations() map[string]sandbox.Function {
	maps, values := s.vm.Methods(s.mapMethods()), s.vm.Methods(s.valueMethods())
	return map[string]sandbox.Function{
		"map":   func(v *sandbox.VM) int { return s.declare("map", maps, false) },
		"value": func(v *sandbox.VM) int { return s.declare("value", values, true) },
	}
}

func (s *interpreter) declare(what string, methods *lua.LTable, single bool) int {
	L := s.vm.L
	name, ok := L.Get(1).(lua.LString)
	switch {
	case !s.vm.Loading():
		L.RaiseError("state.%s may be used only while the script loads, outside all functions", what)
	case !ok || !script.IsName(string(name)):
		L.RaiseError("state.%s: the name must be letters, digits, _ or -, at most %d", what,
			state.MaxName)
	case len(s.Collections) == state.MaxCollections:
		L.RaiseError("more than %d collections", state.MaxCollections)
	}
	for _, c := range s.Collections {
		if c.Name == string(name) {
			L.RaiseError("the collection '%s' is declared twice; keep the first in a local", c.Name)
		}
	}
	c := script.Collection{Name: string(name), Single: single, Place: L.Where(1)}
	if single && L.Get(2) != lua.LNil {
		c.Initial = append([]byte(nil), s.encoded(L.Get(2))...)
	}
	L.Push(&lua.LUserData{Value: handle{len(s.Collections)}, Env: L.Env, Metatable: methods})
	s.Collections = append(s.Collections, c)
	return 1
}

// self returns the collection that a method was called on, when something may be done to it.
func (s *interpreter) self() int {
	if u, ok := s.vm.L.Get(1).(*lua.LUserData); ok {
		if h, ok := u.Value.(handle); ok {
			if s.vm.Loading() {
				s.vm.L.RaiseError("collections are empty while the script loads; use them in commands")
			}
			s.Uses(h.number)
			return h.number
		}
	}
	s.vm.L.RaiseError("call methods with a colon, as in kv:get(key)")
	return 0
}

// keyAt encodes argument i as a key.
func (s *interpreter) keyAt(i int) []byte { return s.encodedKey(s.vm.L.Get(i)) }

// encodedKey encodes a key; good until the next call.
func (s *interpreter) encodedKey(k lua.LValue) []byte {
	s.key = s.appendKey(s.key[:0], k)
	return s.key
}

func (s *interpreter) appendKey(dst []byte, k lua.LValue) []byte {
	switch k := k.(type) {
	case lua.LString:
		if len(k) > value.MaxKey {
			s.vm.L.RaiseError("a key of %d bytes, at most %d are allowed", len(k), value.MaxKey)
		}
		s.vm.Charge(script.KeySteps(len(k)), 0)
		return state.StringKey(dst, string(k))
	case lua.LNumber:
		n, ok := value.Integer(float64(k))
		if !ok {
			s.vm.L.RaiseError("the key %s is not an integer of at most 53 bits", shown(k))
		}
		s.vm.Charge(5, 0)
		return state.IntegerKey(dst, n)
	default:
		s.vm.L.RaiseError("a key must be a string or an integer, not %s", k.Type())
		return nil
	}
}

// encoded encodes a value to be stored; good until the next call.
func (s *interpreter) encoded(v lua.LValue) []byte {
	b, err := s.encode(s.Buf[:0], v, 0)
	if err != nil {
		s.vm.L.RaiseError("this value cannot be stored: %s", err)
	}
	s.Buf = b
	s.vm.Charge(script.ValueSteps(len(b)), len(b))
	return b
}

// stored is a stored value as a Lua value; empty: nil.
func (s *interpreter) stored(val string) lua.LValue {
	if val == "" {
		return lua.LNil
	}
	s.vm.Charge(2+len(val)/32, 16)
	r := value.NewReader(script.Raw(val))
	v, err := s.decode(&r, 0)
	if err != nil {
		s.vm.L.RaiseError("%s", err)
	}
	return v
}

// write stores a value; empty: it deletes.
func (s *interpreter) write(number int, key, val []byte) {
	s.mayWrite()
	s.Space.Set(number, key, val)
	s.Wrote = true
}

func (s *interpreter) mayWrite() {
	if s.Space == nil {
		s.vm.L.RaiseError("a query must not write; make it a command")
	}
}

func (s *interpreter) mapMethods() map[string]sandbox.Function {
	return map[string]sandbox.Function{
		"get": func(v *sandbox.VM) int {
			val, _ := s.View.Get(s.self(), s.keyAt(2))
			v.L.Push(s.stored(val))
			return 1
		},
		"has": func(v *sandbox.VM) int {
			_, ok := s.View.Get(s.self(), s.keyAt(2))
			v.L.Push(lua.LBool(ok))
			return 1
		},
		"set": func(v *sandbox.VM) int {
			number, key := s.self(), s.keyAt(2)
			if v.L.Get(3) == lua.LNil {
				s.write(number, key, nil)
			} else {
				s.write(number, key, s.encoded(v.L.Get(3)))
			}
			return 0
		},
		"set_all": func(v *sandbox.VM) int { return s.setAll() },
		"delete": func(v *sandbox.VM) int {
			s.write(s.self(), s.keyAt(2), nil)
			return 0
		},
		"len": func(v *sandbox.VM) int {
			v.L.Push(lua.LNumber(s.View.Len(s.self())))
			return 1
		},
		"first": func(v *sandbox.VM) int {
			s.page = s.View.Page(s.page[:0], s.self(), "", "", 1)
			return s.pushFirst(s.page)
		},
		"last": func(v *sandbox.VM) int {
			p, ok := s.View.Last(s.self())
			if s.page = s.page[:0]; ok {
				s.page = append(s.page, p)
			}
			return s.pushFirst(s.page)
		},
		"range": func(v *sandbox.VM) int { return s.list(true) },
		"keys":  func(v *sandbox.VM) int { return s.list(false) },
		"pairs": func(v *sandbox.VM) int { return s.pairs() },
	}
}

// setAll sets every key of a table to what the table has for it.
func (s *interpreter) setAll() int {
	number, v := s.self(), s.vm
	t, ok := v.L.Get(2).(*lua.LTable)
	if !ok {
		v.L.RaiseError("set_all takes a table from keys to values, not %s", v.L.Get(2).Type())
	}
	items, plain := v.Plain(t)
	if !plain {
		v.L.RaiseError("set_all takes a table without a metatable")
	}
	s.mayWrite()
	v.Charge(sandbox.Passing(items), 0)
	for k, val := items.Next(lua.LNil); k != lua.LNil; k, val = items.Next(k) {
		s.write(number, s.encodedKey(k), s.encoded(val))
	}
	return 0
}

func (s *interpreter) pushFirst(page []state.Pair) int {
	s.vm.Charge(10, 0)
	if len(page) == 0 {
		s.vm.L.Push(lua.LNil)
		return 1
	}
	s.vm.L.Push(keyOf(page[0].Key))
	s.vm.L.Push(s.stored(page[0].Val))
	return 2
}

// span reads the arguments lo and hi, which may be missing.
func (s *interpreter) span() (lo, hi string) {
	if s.vm.L.Get(2) != lua.LNil {
		lo = string(s.keyAt(2))
	}
	if s.vm.L.Get(3) != lua.LNil {
		hi = string(s.keyAt(3))
	}
	return lo, hi
}

// list returns an array of the keys of a range, or of {key, value}.
func (s *interpreter) list(values bool) int {
	number := s.self()
	lo, hi := s.span()
	limit := s.vm.Integer(4, math.MaxInt32)
	all := s.vm.L.CreateTable(0, 0)
	for limit > 0 {
		page := s.View.Page(s.page[:0], number, lo, hi, min(limit, script.PageSize))
		s.page = page
		for _, p := range page {
			s.vm.Charge(4, script.ArrayCost+len(p.Key))
			item := keyOf(p.Key)
			if values {
				pair := s.vm.L.CreateTable(2, 0)
				pair.RawSetInt(1, item)
				pair.RawSetInt(2, s.stored(p.Val))
				s.vm.Charge(4, 128)
				item = pair
			}
			all.Append(item)
		}
		if len(page) < min(limit, script.PageSize) {
			break
		}
		limit -= len(page)
		lo = page[len(page)-1].Key + "\x00"
	}
	s.vm.L.Push(all)
	return 1
}

// pairs returns an iterator over a range as it is now: writes made meanwhile do not show in it.
func (s *interpreter) pairs() int {
	number := s.self()
	lo, hi := s.span()
	view := s.Loop()
	if view == nil {
		s.vm.L.RaiseError("more than %d loops over collections with writes between them",
			script.MaxIterations)
	}
	var page []state.Pair
	next, more := 0, true
	s.vm.L.Push(s.vm.L.NewFunction(func(L *lua.LState) int {
		if next == len(page) && more {
			page = view.Page(page[:0], number, lo, hi, script.PageSize)
			next, more = 0, len(page) == script.PageSize
			if more {
				lo = page[script.PageSize-1].Key + "\x00"
			}
		}
		if next == len(page) {
			L.Push(lua.LNil)
			return 1
		}
		next++
		s.vm.Charge(4, 32)
		L.Push(keyOf(page[next-1].Key))
		L.Push(s.stored(page[next-1].Val))
		return 2
	}))
	return 1
}

func (s *interpreter) valueMethods() map[string]sandbox.Function {
	return map[string]sandbox.Function{
		"get": func(v *sandbox.VM) int {
			val, _ := s.View.Get(s.self(), s.Single)
			v.L.Push(s.stored(val))
			return 1
		},
		"set": func(v *sandbox.VM) int {
			number := s.self()
			if v.L.Get(2) == lua.LNil {
				s.write(number, s.Single, nil)
			} else {
				s.write(number, s.Single, s.encoded(v.L.Get(2)))
			}
			return 0
		},
	}
}

// keyOf is a stored key as a Lua value.
func keyOf(key string) lua.LValue {
	str, n, isString := state.SplitKey(key)
	if isString {
		return lua.LString(str)
	}
	return lua.LNumber(n)
}
