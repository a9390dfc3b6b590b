package language

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// A decoded object remembers its members that are null, and encoding writes them again. Without
// lua.Rules.WholeDocuments it does so only in a row of the collection that the object came from.

// nullState is the part of an interpreter for remembered nulls. Its numbers are from originOf.
type nullState struct {
	source int // of the row that is being decoded, or zero
	target int // of the row that is being encoded, or zero

	// skipsNulls says that options are being encoded, in which a null counts as missing: the
	// arguments of a library, or the query and headers of a request.
	skipsNulls bool
}

// originOf returns lua.Nulls.Origin for the rows of a collection. Zero stands for all else.
func originOf(number int) int { return 1 + number }

// remember makes a decoded table remember the keys of names, which may be nil.
func (s *interpreter) remember(t, names *lua.Table, isNamed bool) {
	if names != nil && s.Rules.KeptNulls {
		t.SetNulls(&lua.Nulls{Names: names, Origin: s.source, Named: isNamed})
	}
}

// eachNull yields the members that a table with Nulls still remembers. An object that has become a
// list has none.
func (s *interpreter) eachNull(t *lua.Table) func(yield func(lua.Value) bool) {
	return func(yield func(lua.Value) bool) {
		if t.Nulls().Named && t.Len() > 0 && s.isList(t, t.Count()) {
			return
		}
		for k := range t.Nulls().Names.All {
			if t.Get(k).IsNil() && !yield(k) { // table.insert does not make a table forget
				return
			}
		}
	}
}

// encodedRow is encoded for a row of a collection.
func (s *interpreter) encodedRow(f *lua.Frame, number int, v lua.Value) []byte {
	return s.encodedInto(f, originOf(number), v)
}

// writesNulls reports whether an encoding has the nulls that a table remembers.
func (s *interpreter) writesNulls(t *lua.Table) bool {
	if s.Rules.WholeDocuments {
		return !s.skipsNulls && t.Meta() == nil
	}
	return s.target != 0 && t.Nulls().Origin == s.target && t.Meta() == nil
}

// wholeTable returns the table that cjson and cmsgpack encode in place of t.
func (s *interpreter) wholeTable(f *lua.Frame, t *lua.Table) *lua.Table {
	if t.Nulls() == nil || !s.writesNulls(t) {
		return t
	}
	f.Charge(2*(t.Places()+t.Nulls().Names.Places()), 0)
	whole, err := s.withNulls(t)
	if err != nil {
		s.raise(f, "", err)
	}
	return whole
}

// withNulls returns a copy of a table with Nulls, in which those are json.null. A null then costs
// what any field does, and only the slots of removed keys cost more.
func (s *interpreter) withNulls(t *lua.Table) (*lua.Table, error) {
	for k := range t.All {
		if k.IsString() && len(k.Text()) > value.MaxKey { // encodeMap refuses it, without hashing it
			return t, nil
		}
	}
	whole := lua.Map(0)
	whole.SetTag(t.Tag())
	for k, v := range t.All {
		s.vm.Fill(whole, k, v)
	}
	for k := range s.eachNull(t) {
		s.vm.Fill(whole, k, s.null)
	}
	return whole, s.spend((t.Places()+t.Nulls().Names.Places()-whole.Count())/8, 0)
}

// differOnlyInNulls reports whether the running converter cannot tell two rows apart.
func (s *interpreter) differOnlyInNulls(fn lua.Value, a, b string) bool {
	return s.Rules.KeptNulls && !s.seesNulls(fn) &&
		bytes.Equal(jsonvalue.Plain(script.Raw(a)), jsonvalue.Plain(script.Raw(b)))
}

// keepNulls is json.keep_nulls(v).
func (s *interpreter) keepNulls(f *lua.Frame, args []lua.Value) []lua.Value {
	return f.Give(s.copyWithNulls(f, lua.Arg(args, 0), 0))
}

// copiedKeyBytes is the number of bytes of a key for which copyWithNulls charges another step.
const copiedKeyBytes = 64

func (s *interpreter) copyWithNulls(f *lua.Frame, v lua.Value, depth int) lua.Value {
	t := v.Table()
	switch {
	case t == nil:
		return v
	case depth >= value.MaxDepth+answerLevels:
		f.Raisef("json.keep_nulls: %s, or a table contains itself", script.ErrDepth)
	case t.Meta() != nil:
		f.Raisef("json.keep_nulls takes no table with a metatable")
	}
	f.Charge(tableSteps+t.Places()/4, 0)
	copied := f.NewTable(t.Len(), t.Count()-min(t.Len(), t.Count()))
	copied.SetTag(t.Tag())
	set := func(k, v lua.Value) {
		f.Charge(2, 0)
		if k.IsString() {
			f.Charge(len(k.Text())/copiedKeyBytes, 0)
		}
		f.RawSet(copied, k, v)
	}
	for k, v := range t.All {
		set(k, s.copyWithNulls(f, v, depth+1))
	}
	if t.Nulls() != nil {
		f.Charge(t.Nulls().Names.Places()/8, 0)
		for k := range s.eachNull(t) {
			set(k, s.null)
		}
	}
	return lua.FromTable(copied)
}
