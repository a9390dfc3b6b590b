package language

import (
	"fmt"
	"math"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

func (s *interpreter) declareMap(f *lua.Frame, args []lua.Value) []lua.Value {
	return s.declare(f, args, "map")
}

func (s *interpreter) declareValue(f *lua.Frame, args []lua.Value) []lua.Value {
	return s.declare(f, args, "value")
}

// declare makes a collection: state.map(name) or state.value(name, initial).
func (s *interpreter) declare(f *lua.Frame, args []lua.Value, what string) []lua.Value {
	name, declared := lua.Arg(args, 0), len(s.Names())
	s.surcharge(f, 40+declared, 256)
	switch {
	case !s.vm.Loading():
		f.Raisef("state.%s may be used only while the script loads, outside all functions", what)
	case !name.IsString() || !script.IsName(name.Text()):
		f.Raisef("state.%s: the name must be letters, digits, _ or -, at most %d", what, state.MaxName)
	case declared >= state.MaxCollections:
		f.Raisef("more than %d collections", state.MaxCollections)
	}
	for _, c := range s.Collections {
		if c.Name == name.Text() {
			f.Raisef("the collection '%s' is declared twice; keep the first in a local", c.Name)
		}
	}
	c := script.Collection{Name: strings.Clone(name.Text()), Single: what == "value", Place: f.Where()}
	if c.Single {
		if initial := lua.Arg(args, 1); !initial.IsNil() {
			c.Initial = append([]byte(nil), s.encoded(f, initial)...)
			s.lost = nil // each interpreter would report it; a scan of the rows finds it
		}
		if options := lua.Arg(args, 2); s.Rules.EnforcedTypes && !options.IsNil() {
			s.declareChecked(f, &c, s.fields(f, "state.value", options), "state.value")
		}
	} else {
		s.declaredOptions(f, &c, lua.Arg(args, 1))
	}
	s.Collections = append(s.Collections, c)
	return f.Give(lua.FromObject(s.addHandle(len(s.Collections) - 1)))
}

// addHandle makes the object for the next collection.
func (s *interpreter) addHandle(number int) *lua.Object {
	c, class, what := &s.Collections[number], s.maps, "map"
	if c.Single {
		class, what = s.values, "value"
	}
	s.ownedNames = append(s.ownedNames, "state.map '"+c.Name+"' of a row")
	o := &lua.Object{
		Class: class, Value: handle{number}, Name: fmt.Sprintf("state.%s '%s'", what, c.Name),
	}
	s.declared = append(s.declared, o)
	return o
}

// handle is what a script has of a collection.
type handle struct{ number int }

// self returns the number of the collection that a method was called on. If a row owns that map,
// the method works on the keys with its prefix.
func (s *interpreter) self(f *lua.Frame, args []lua.Value) int {
	s.notInConvert(f, "state")
	s.within, s.row = nil, ""
	s.surcharge(f, len(s.Companions)/fewCollections, 0)
	if o := lua.Arg(args, 0).Object(); o != nil {
		switch m := o.Value.(type) {
		case *within:
			s.enter(f, m)
			return m.number
		case handle:
			if s.Collections[m.number].Of == 0 && !s.vm.Loading() { // the usual case of what follows
				s.Uses(m.number)
				return m.number
			}
		}
	}
	number := s.whole(f, args)
	if c := &s.Collections[number]; c.Of > 0 {
		f.Raisef("'%s' has a map for each row of '%s'; %s:of(key) is the one of a row", c.Name,
			s.Collections[c.Of-1].Name, c.Name)
	}
	return number
}

// whole returns the number of the declared collection that a method was called on.
func (s *interpreter) whole(f *lua.Frame, args []lua.Value) int {
	s.notInConvert(f, "state")
	if o := lua.Arg(args, 0).Object(); o != nil {
		if h, ok := o.Value.(handle); ok {
			if s.vm.Loading() {
				f.Raisef("collections are empty while the script loads; use them in commands")
			}
			s.Uses(h.number)
			return h.number
		}
	}
	f.Raisef("call methods with a colon, as in kv:get(key)")
	return 0
}

// keyAt is keyOf for argument i.
func (s *interpreter) keyAt(f *lua.Frame, args []lua.Value, i int) []byte {
	return s.keyOf(f, lua.Arg(args, i))
}

// soughtKey is keyAt for argument 1 of a method that does nothing without such a row.
func (s *interpreter) soughtKey(f *lua.Frame, number int, args []lua.Value) []byte {
	key := s.keyAt(f, args, 1)
	s.suspicions.checkKey(s, f, number, args[1], key)
	return key
}

// keyOf encodes a key of the current map. The result is valid until the next call.
func (s *interpreter) keyOf(f *lua.Frame, k lua.Value) []byte {
	s.key = s.key[:0]
	if s.row != "" {
		s.key = append(s.key, s.row...)
	}
	s.key = s.appendKey(f, s.key, k)
	return s.key
}

func (s *interpreter) appendKey(f *lua.Frame, dst []byte, k lua.Value) []byte {
	switch {
	case k.IsString():
		if len(k.Text()) > value.MaxKey {
			f.Raisef("a key of %d bytes, at most %d are allowed", len(k.Text()), value.MaxKey)
		}
		f.Charge(script.KeySteps(len(k.Text())), 0)
		return state.StringKey(dst, k.Text())
	case k.IsNumber():
		n, ok := value.Integer(k.Float())
		if !ok {
			f.Raisef("the key %s is not an integer of at most 53 bits", shownValue(k))
		}
		f.Charge(5, 0)
		return state.IntegerKey(dst, n)
	}
	f.Raisef("a key must be a string or an integer, not %s", k.TypeName())
	return nil
}

// encoded encodes a value for storing. The result is valid until the next call; nil deletes.
func (s *interpreter) encoded(f *lua.Frame, v lua.Value) []byte { return s.encodedInto(f, 0, v) }

// encodedInto is like encoded, and also writes the remembered nulls of an origin; zero stands for
// none. It does not call encodeAt, whose charge may end the call before target is cleared.
func (s *interpreter) encodedInto(f *lua.Frame, origin int, v lua.Value) []byte {
	if v == s.null && s.Rules.NullDeletes {
		return nil
	}
	s.target, s.copied = origin, 0
	b, err := s.encode(s.Buf[:0], v, 0)
	s.target = 0
	if err != nil {
		s.chargeCopied(f)
		s.raise(f, "this value cannot be stored: ", err)
	}
	s.Buf = b
	f.Charge(script.ValueSteps(len(b)), len(b))
	return b
}

// raise raises an error of this package. After an exceeded limit, it ends the call.
func (s *interpreter) raise(f *lua.Frame, what string, err error) {
	s.lost = nil
	f.Charge(0, 0) // ends the call if a limit is exceeded
	f.Raisef("%s%s", what, err)
}

// keyValue converts a stored key to a value of Lua.
func keyValue(key string) lua.Value {
	str, n, isString := state.SplitKey(key)
	if isString {
		return lua.String(str)
	}
	return lua.Number(float64(n))
}

// stored converts a stored value of a collection to a value of Lua; an empty one is nil.
func (s *interpreter) stored(f *lua.Frame, number int, val string) lua.Value {
	if val == "" {
		return lua.Value{}
	}
	f.Charge(storedSteps(val), storedBytes)
	s.noteRead(number, val)
	r := value.NewReader(script.Raw(val))
	if x, ok := r.Number(); ok {
		return lua.Number(x)
	}
	if isMap(val) {
		if row, ok := s.deferRow(val); ok {
			return row
		}
	}
	s.source = originOf(number)
	v, err := s.decode(&r, 0)
	s.source = 0
	if err != nil {
		s.raise(f, "", err)
	}
	return v
}

// The prices of reading a row, excluding the tables in its value.
const (
	storedBytes = 16
	rowSteps    = 4 // for a list of rows
)

func storedSteps(val string) int { return 2 + len(val)/32 }

// write stores a value, or deletes the row if it is empty.
func (s *interpreter) write(f *lua.Frame, number int, key, val []byte) {
	s.mayWrite(f)
	s.chargeRow(f, number, key, script.Text(val))
	if len(val) == 0 {
		s.RemoveRow(s.Space, s.View, number, key)
		s.Wrote = true
		if s.within != nil {
			s.touch(f, number, key)
		}
		return
	}
	s.checkRow(f, number, key, val)
	s.noteRowLoss(f, number, key)
	s.Space.Set(number, key, val)
	s.markWritten(f, number, key)
	s.touch(f, number, key)
	if s.Collections[number].Indexes != nil {
		s.checkIndexes(f, number)
	}
}

// chargeRow is chargeWrite with the price that orders have in all versions.
func (s *interpreter) chargeRow(f *lua.Frame, number int, key []byte, val string) {
	s.chargeWrite(f, number, key, val)
	if c := &s.Collections[number]; c.Order != "" || c.Scan {
		f.Charge(2*rankLookupSteps+len(val)/16, 0)
	}
}

// replace is write for set and set_all, which may forget when the row expires. m:expire has paid
// for that.
func (s *interpreter) replace(f *lua.Frame, number int, key, val []byte) {
	s.write(f, number, key, val)
	if s.Collections[number].SetForgetsExpiry {
		s.SetExpiry(s.Space, s.Entry, number, key, 0)
	}
}

func (s *interpreter) mayWrite(f *lua.Frame) {
	if s.Space == nil {
		s.notInEval(f)
		s.lost, s.Poll.NeedsEntry = nil, true
		f.Raisef("a query must not write; make it a command")
	}
}

func (s *interpreter) mapMethods() map[string]lua.Native {
	methods := map[string]lua.Native{
		"get": func(f *lua.Frame, args []lua.Value) []lua.Value {
			return f.Give(s.get(f, s.self(f, args), lua.Arg(args, 1)))
		},
		"has": func(f *lua.Frame, args []lua.Value) []lua.Value {
			number := s.self(f, args)
			_, ok := s.Get(number, s.keyAt(f, args, 1))
			if !ok {
				s.suspicions.checkMiss(s, f, number, args[1])
			}
			return f.Give(lua.Bool(ok))
		},
		"set": func(f *lua.Frame, args []lua.Value) []lua.Value {
			s.set(f, s.self(f, args), lua.Arg(args, 1), lua.Arg(args, 2))
			f.Discard(args)
			return nil
		},
		"delete": func(f *lua.Frame, args []lua.Value) []lua.Value {
			number := s.self(f, args)
			s.write(f, number, s.soughtKey(f, number, args), nil)
			return nil
		},
		"len": func(f *lua.Frame, args []lua.Value) []lua.Value {
			number := s.self(f, args)
			if c, ok := s.optionalChoice(f, number, args, "len"); ok {
				return f.Give(lua.Number(float64(c.n)))
			}
			if s.row == "" {
				return f.Give(lua.Number(float64(s.View.Len(number))))
			}
			f.Charge(2*rankLookupSteps, 0)
			lo, hi := s.bounds(state.Order{Number: number})
			return f.Give(lua.Number(float64(hi - lo)))
		},
		"first": s.first, "last": s.last,
		"set_all": s.setAll, "range": s.list, "keys": s.listKeys, "pairs": s.pairs,
		"count": s.count, "remove": s.remove, "at": s.at, "rank": s.rank, "add": s.add,
		"expire": s.expire, "expires": s.expires,
		"changed": s.changed, "scan": s.scan, "of": s.of, "rename": s.rename,
	}
	if s.Rules.Additions {
		methods["page"], methods["expiring"] = s.listPage, s.countExpiring
	}
	if s.Rules.Room {
		methods["remove_value"] = remover{s}.removeValue
	}
	return methods
}

// first is m:first(options).
func (s *interpreter) first(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	if c, ok := s.optionalChoice(f, number, args, "first"); ok {
		return s.rowAt(f, c, c.at)
	}
	lo, hi := s.span(f, number, nil, "first")
	s.page = s.View.Page(s.page[:0], number, lo, hi, 1)
	return s.pair(f, number, s.page)
}

// last is m:last(options).
func (s *interpreter) last(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	if c, ok := s.optionalChoice(f, number, args, "last"); ok {
		lo, hi := c.ranks()
		if c.back {
			return s.rowAt(f, c, lo)
		}
		return s.rowAt(f, c, hi-1)
	}
	if s.row != "" {
		c := choice{order: state.Order{Number: number}, prefix: s.row}
		lo, hi := c.begin(s.View)
		c.visit.StopAfter(1, lo, hi, true)
		s.page = state.Unrecorded(s.View).Slice(s.page[:0], c.order, hi-1, min(1, hi-lo), false)
		return s.pair(f, number, s.page)
	}
	p, ok := s.View.Last(number)
	s.page = s.page[:0]
	if ok {
		s.page = append(s.page, p)
	}
	return s.pair(f, number, s.page)
}

// get is m:get(k).
func (s *interpreter) get(f *lua.Frame, number int, k lua.Value) lua.Value {
	key := s.keyOf(f, k)
	val, ok := s.Get(number, key)
	if !ok {
		s.suspicions.checkMiss(s, f, number, k)
	}
	return s.stored(f, number, s.current(f, number, script.Text(key), val))
}

// set is m:set(k, v).
func (s *interpreter) set(f *lua.Frame, number int, k, v lua.Value) {
	s.checkStored(f, number, v, "set")
	if key := s.keyOf(f, k); v.IsNil() {
		s.write(f, number, key, nil)
	} else {
		s.replace(f, number, key, s.encodedRow(f, number, v))
	}
}

// setAll is m:set_all(items): it stores all items of a table.
func (s *interpreter) setAll(f *lua.Frame, args []lua.Value) []lua.Value {
	number, items := s.self(f, args), lua.Arg(args, 1).Table()
	if items == nil {
		f.Raisef("set_all takes a table from keys to values, not %s", lua.Arg(args, 1).TypeName())
	}
	if items.Meta() != nil {
		f.Raisef("set_all takes a table without a metatable")
	}
	s.mayWrite(f)
	f.Charge(items.Places()/8, 0)
	for k, v := range items.All {
		s.checkStored(f, number, v, "set_all")
		s.replace(f, number, s.keyOf(f, k), s.encodedRow(f, number, v))
	}
	return nil
}

// pair returns the key and the value of the first pair, or nil.
func (s *interpreter) pair(f *lua.Frame, number int, page []state.Pair) []lua.Value {
	f.Charge(10, 0)
	if len(page) == 0 {
		return f.Give(lua.Value{})
	}
	v := s.stored(f, number, s.current(f, number, page[0].Key, page[0].Val))
	return f.Give(keyValue(page[0].Key), v)
}

// span reads the optional arguments lo and hi.
func (s *interpreter) span(
	f *lua.Frame, number int, args []lua.Value, method string,
) (lo, hi string) {
	all := choice{order: state.Order{Number: number}, prefix: s.row}
	if s.row != "" {
		lo, hi = s.row, s.row+state.BehindRank
	}
	if !lua.Arg(args, 1).IsNil() {
		lo = string(s.keyAt(f, args, 1))
		s.checkBound(f, &all, method, "lo", args[1])
	}
	if !lua.Arg(args, 2).IsNil() {
		hi = string(s.keyAt(f, args, 2))
		s.checkBound(f, &all, method, "hi", args[2])
	}
	return lo, hi
}

func (s *interpreter) listKeys(f *lua.Frame, args []lua.Value) []lua.Value {
	return s.listed(f, args, "keys")
}

func (s *interpreter) list(f *lua.Frame, args []lua.Value) []lua.Value {
	return s.listed(f, args, "range")
}

// listed returns a list of the keys of a range, or of {key, value}.
func (s *interpreter) listed(f *lua.Frame, args []lua.Value, method string) []lua.Value {
	number := s.self(f, args)
	if lua.Arg(args, 1).Table() != nil {
		return s.listedChoice(f, args, method)
	}
	lo, hi := s.span(f, number, args, method)
	limit := f.IntArg(args, 3, math.MaxInt32)
	s.surcharge(f, seekSteps, 0)
	all := s.newRowList(f, method == "range")
	for limit > 0 {
		page := s.View.Page(s.page[:0], number, lo, hi, min(limit, script.PageSize))
		s.page = page
		for _, p := range page {
			all.add(f, number, p)
		}
		if len(page) < min(limit, script.PageSize) {
			break
		}
		limit -= len(page)
		lo = page[len(page)-1].Key + "\x00"
	}
	return f.Give(all.value())
}

// appendRow appends the key of a pair to a list, or {key, value}.
func (s *interpreter) appendRow(
	f *lua.Frame, all *lua.Table, number int, p state.Pair, value bool,
) {
	f.Charge(rowSteps, len(p.Key))
	item := keyValue(p.Key)
	if value {
		pair := f.NewTable(2, 0)
		f.Append(pair, item)
		f.Append(pair, s.stored(f, number, s.current(f, number, p.Key, p.Val)))
		item = lua.FromTable(pair)
	}
	f.Append(all, item)
}

// pairs returns an iterator over a range. Later writes do not change what it returns.
func (s *interpreter) pairs(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	if s.Rules.SiblingOptions && lua.Arg(args, 1).Table() != nil {
		return s.pairsOfChoice(f, args)
	}
	if s.Rules.Additions && lua.Arg(args, 1).Table() != nil {
		f.Raisef("pairs takes the keys lo and hi, and no options; range{...} and page{...} take them")
	}
	lo, hi := s.span(f, number, args, "pairs")
	left := s.loopLimit(f, args)
	view := s.beginLoop(f, len(lo)+len(hi))
	loop, visit := s.LastLoop(), state.VisitRange(view, state.Order{Number: number}, lo, hi)
	var page []state.Pair
	next, more := 0, true
	f.Charge(0, script.PageSize*32)
	return f.Give(s.iterator(args[0], func(f *lua.Frame, _ []lua.Value) []lua.Value {
		if left--; left < 0 {
			return f.Give(lua.Value{})
		}
		if next == len(page) && more {
			if loop != nil && s.written > 0 {
				page = s.pageAfterWrites(f, page[:0], loop, number, lo, hi)
			} else {
				page = state.Unrecorded(view).Page(page[:0], number, lo, hi, script.PageSize)
			}
			s.surcharge(f, len(page)/4, 0)
			if next, more = 0, len(page) == script.PageSize; more {
				lo = page[script.PageSize-1].Key + "\x00"
			}
		}
		if next == len(page) {
			visit.StopAt("", false)
			return f.Give(lua.Value{})
		}
		visit.StopAt(page[next].Key, false)
		next++
		f.Charge(4, 32)
		v := s.stored(f, number, s.converted(f, view, number, page[next-1].Key, page[next-1].Val))
		return f.Give(keyValue(page[next-1].Key), v)
	}))
}

// beginLoop returns the view for a loop whose bounds have so many bytes.
func (s *interpreter) beginLoop(f *lua.Frame, bytes int) *state.View {
	many := len(s.Collections) + len(s.Companions) // the view has a part for each
	many -= many % fewCollections
	s.surcharge(f, 2*seekSteps+2*many, bytes+64*many)
	view := s.Loop()
	if view == nil {
		f.Raisef("more than %d loops over collections with writes between them", script.MaxIterations)
	}
	return view
}

// pageAfterWrites reads the next page of a loop by rank. View.Page would pass over all rows that
// the command has added or deleted, for each loop again.
func (s *interpreter) pageAfterWrites(
	f *lua.Frame, dst []state.Pair, loop *script.Loop, number int, lo, hi string,
) []state.Pair {
	if loop.IsUndone {
		s.surcharge(f, s.written, 0)
		return loop.View.Page(dst, number, lo, hi, script.PageSize)
	}
	order := state.Order{Number: number}
	from, _ := loop.View.Place(order, lo)
	to := from + script.PageSize
	if hi != "" {
		end, _ := loop.View.Place(order, hi)
		to = min(to, end)
	}
	return loop.View.Slice(dst, order, from, to-from, false)
}

func (s *interpreter) valueMethods() map[string]lua.Native {
	methods := map[string]lua.Native{
		"get": func(f *lua.Frame, args []lua.Value) []lua.Value {
			number := s.self(f, args)
			val, _ := s.View.Get(number, s.Single)
			return f.Give(s.stored(f, number, val))
		},
		"set": func(f *lua.Frame, args []lua.Value) []lua.Value {
			number, v := s.self(f, args), lua.Arg(args, 1)
			s.checkStored(f, number, v, "set")
			if v.IsNil() {
				s.write(f, number, s.Single, nil)
			} else {
				s.write(f, number, s.Single, s.encodedRow(f, number, v))
			}
			return nil
		},
	}
	if s.Rules.WrittenNils {
		methods["delete"] = func(f *lua.Frame, args []lua.Value) []lua.Value {
			s.write(f, s.self(f, args), s.Single, nil)
			return nil
		}
	}
	if s.Rules.Additions13 {
		methods["next_token"] = s.nextToken
	}
	return methods
}
