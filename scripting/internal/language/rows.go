package language

import (
	"bytes"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// within is a map that a row owns.
type within struct {
	number int
	owner  int
	key    []byte // the row's key in the owning collection
	id     string // the row's encoded id; valid during the call, like all state strings
	row    string // the prefix of its keys; empty until it has had one

	checked uint64 // Script.Removals when the row was last seen

	// Storage for the method of, in the same allocation.
	object lua.Object
	room   [48]byte // for key and row, if they fit
}

// of is m:of(key): it returns the map that a row owns.
func (s *interpreter) of(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.whole(f, args)
	c := &s.Collections[number]
	if c.Of == 0 {
		f.Raisef("of: '%s' is a map of its own; declare it as state.map(\"%s\", {of = owner}) for one "+
			"within each row of another map", c.Name, c.Name)
	}
	w := &within{number: number, owner: c.Of - 1, checked: s.Removals}
	s.row = ""
	w.key = append(w.room[:0], s.keyAt(f, args, 1)...)
	f.Charge(3*script.KeySteps(len(w.key)), 256+len(w.key))
	if _, ok := s.View.Get(w.owner, w.key); !ok {
		f.Raisef("of: '%s' has no row '%s'; set it first", s.Collections[w.owner].Name,
			shownValue(args[1]))
	}
	ids, _ := s.Companion(w.owner, script.RowIDs)
	id, ok := s.View.Get(ids, w.key)
	if !ok && s.Space != nil {
		s.surcharge(f, 0, s.WriteBytes(len(w.key)))
		s.Space.Set(ids, w.key, value.AppendString(nil, s.Effects.NewID()))
		s.Wrote = true
		id, _ = s.View.Get(ids, w.key)
	}
	w.id, w.row = id, script.Text(script.AppendRowOf(w.key[len(w.key):], id))
	if s.Space != nil {
		s.Owners = append(s.Owners, script.Owner{Key: w.key, Row: w.row, IsNew: !ok})
	}
	w.object = lua.Object{Class: s.maps, Value: w, Name: s.ownedNames[number]}
	return f.Give(lua.FromObject(&w.object))
}

// enter makes the current method work on the map that a row owns. That row must still be there.
func (s *interpreter) enter(f *lua.Frame, w *within) {
	f.Charge(script.KeySteps(len(w.key)), 0)
	if w.checked != s.Removals {
		ids, _ := s.Companion(w.owner, script.RowIDs)
		id, _ := s.View.Get(ids, w.key)
		if _, ok := s.View.Get(w.owner, w.key); !ok || id != w.id {
			f.Raisef("the row that this map was within has gone; call of again")
		}
		w.checked = s.Removals
	}
	s.within, s.row = w, w.row
	if w.row == "" {
		s.row = string(state.AppendRow(nil, make([]byte, state.RowIDSize))) // which no row has
	}
}

// rename is m:rename(a, b): it moves a row to another key, with its time and the rows that it owns,
// and replaces the row there. It returns whether there was a row to move.
func (s *interpreter) rename(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.self(f, args)
	s.mayWrite(f)
	a := bytes.Clone(s.soughtKey(f, number, args))
	b := s.keyAt(f, args, 2)
	val, ok := s.View.Get(number, a)
	f.Charge(4*rankLookupSteps+2*script.SetSteps(len(a)+len(b), len(val)), len(val))
	if !ok || bytes.Equal(a, b) {
		return f.Give(lua.Bool(ok))
	}
	val = s.current(f, number, script.Text(a), val) // b may be behind the cursor of a conversion
	s.checkRow(f, number, a, script.Raw(val))
	s.chargeWrite(f, number, a, "")
	s.chargeWrite(f, number, b, val)
	s.RemoveRow(s.Space, s.View, number, b)
	for _, c := range s.Companions {
		if c.Of != number || !c.HasRowKeys() {
			continue
		}
		if about, ok := s.View.Get(c.At, a); ok {
			s.surcharge(f, script.SetSteps(len(a)+len(b), 0), s.WriteBytes(len(a))+s.WriteBytes(len(b)))
			if c.What == script.RowIDs {
				s.Owners = append(s.Owners, script.Owner{Key: a, Row: script.RowOf(about)})
			}
			s.Space.Set(c.At, b, []byte(about))
			s.Space.Set(c.At, a, nil)
		}
	}
	s.Space.Set(number, b, []byte(strings.Clone(val)))
	s.Space.Set(number, a, nil)
	s.markWritten(f, number, b)
	s.touch(f, number, b)
	return f.Give(lua.Bool(true))
}

// bounds returns the ranks at which the rows of a map begin and end in an order.
func (s *interpreter) bounds(o state.Order) (lo, hi int) {
	c := choice{order: o, prefix: s.row}
	return c.begin(s.View)
}
