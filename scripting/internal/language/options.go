package language

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// declaredOptions reads the second argument of state.map.
func (s *interpreter) declaredOptions(f *lua.Frame, o *script.Collection, v lua.Value) {
	if v.IsNil() {
		return
	}
	t := s.fields(f, "state.map", v)
	if by := t.Field("order"); !by.IsNil() {
		if !by.IsString() || by.Text() == "" || by.Text() == byKey || len(by.Text()) > value.MaxKey {
			f.Raisef("state.map: order must be \"value\" or the name of a field of the values, not %s; "+
				"the order by key is always there", shownValue(by))
		}
		o.Order = strings.Clone(by.Text())
	}
	o.Leases = s.flag(f, t, "state.map", "leases")
	o.Expires = s.flag(f, t, "state.map", "expires") || o.Leases
	o.Changes = s.flag(f, t, "state.map", "changes")
	o.Scan = s.flag(f, t, "state.map", "scan")
	s.declareChecked(f, o, t, "state.map")
	if !t.Field("keep_expiry").IsNil() {
		o.SetForgetsExpiry = !s.flag(f, t, "state.map", "keep_expiry")
		if !o.Expires {
			f.Raisef("state.map: keep_expiry needs expires = true")
		}
	}
	if owner := t.Field("of"); !owner.IsNil() {
		o.Of = 1 + s.owner(f, owner)
		if o.Expires || o.Changes {
			f.Raisef("state.map: a map with of cannot have expires or changes; its owner can")
		}
	}
	if len(o.Companions()) > 0 && len(o.Name) > maxAccompanied {
		f.Raisef("state.map: the name of a map with expires or changes has at most %d letters",
			maxAccompanied)
	}
	if indexes := t.Field("indexes"); !indexes.IsNil() {
		s.declareIndexes(f, o, indexes)
	}
}

// declareChecked reads the option checked.
func (s *interpreter) declareChecked(
	f *lua.Frame, o *script.Collection, t *lua.Table, what string,
) {
	o.IsChecked = s.flag(f, t, what, "checked")
	o.IsUnchecked = !o.IsChecked && !t.Field("checked").IsNil()
}

// maxAccompanied is the maximum length of the name of a map that has companions.
const maxAccompanied = state.MaxName - len(script.ExpiryTimes)

// owner reads the option "of" of state.map. It returns the number of the map that owns the rows of
// the new one, and marks it as an owner.
func (s *interpreter) owner(f *lua.Frame, v lua.Value) int {
	number, ok := s.mapOf(v)
	if !ok {
		f.Raisef("state.map: of must be what another state.map has returned, one without of")
	}
	c := &s.Collections[number]
	c.Owns = true
	if len(c.Name) > maxAccompanied {
		f.Raisef("state.map: the name of a map that owns others has at most %d letters", maxAccompanied)
	}
	return number
}

// flag reads an option that is true or false.
func (s *interpreter) flag(f *lua.Frame, t *lua.Table, what, option string) bool {
	v := t.Field(option)
	if !v.IsNil() && v.Kind() != lua.KindBool {
		f.Raisef("%s: %s must be true or false, not %s", what, option, v.TypeName())
	}
	return v.Truth()
}

// fields returns an argument that must be a table with no other fields than the options of a
// function; see optionsOf.
func (s *interpreter) fields(f *lua.Frame, what string, v lua.Value) *lua.Table {
	t, known := v.Table(), optionsOf(what, &s.Rules)
	if t == nil {
		f.Raisef("%s takes a table like {%s = ...}, not %s", what, known[0], v.TypeName())
	}
	f.Charge(t.Places()/8, 0)
	for k := range t.All {
		if !k.IsString() || !slices.Contains(known, k.Text()) {
			f.Raisef("%s has no option '%s'; there is %s", what, shownValue(k), strings.Join(known, ", "))
		}
	}
	return t
}
