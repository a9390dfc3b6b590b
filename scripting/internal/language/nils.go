package language

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file has the checks of lua.Rules.WrittenNils: nil never widens a range or deletes a row.

// checkRemoval raises an error unless the options of m:remove say which rows it deletes.
func (s *interpreter) checkRemoval(f *lua.Frame, t *lua.Table) {
	if !s.Rules.WrittenNils {
		return
	}
	s.checkNoNil(f, t, "remove")
	bounds := lua.RangeOptions[:]
	i := slices.IndexFunc(bounds, func(name string) bool { return !t.Field(name).IsNil() })
	switch isAll := s.flag(f, t, "remove", "all"); {
	case isAll && i >= 0:
		f.Raisef("remove: all = true deletes every row, so it cannot go with %s", bounds[i])
	case !isAll && i < 0:
		f.Raisef("remove has no bound; to delete every row, write remove { all = true }")
	}
}

// checkNoNil raises an error if nil was written for an option that narrows a removal.
func (s *interpreter) checkNoNil(f *lua.Frame, t *lua.Table, method string) {
	if name, ok := t.NilField(); ok && s.Rules.WrittenNils {
		f.Raisef("%s: %s is nil; give it a value, or leave the option out", method, name)
	}
}

// checkPrefix raises an error for a prefix that was written with more values than it has. Without
// lua.Rules.WrittenNils, it only warns.
func (s *interpreter) checkPrefix(f *lua.Frame, t *lua.Table, x *script.Index, method string) {
	n := t.Len()
	for i := 0; i < n && s.Rules.WrittenNils; i++ {
		if t.Index(i+1) == s.null {
			f.Raisef("%s: the prefix has null for %s; give it a value", method, x.Fields[i])
		}
	}
	switch {
	case !t.EndsInNil() || n == len(x.Fields):
	case s.Rules.WrittenNils:
		f.Raisef("%s: the prefix has nil for %s; give it a value, or use a shorter prefix", method,
			x.Fields[n])
	default:
		s.suspicions.warn(s, "nil-prefix", f.Where(), func() string {
			return "the prefix has nil for " + x.Fields[n] + ", and so selects the rows of every " +
				x.Fields[n] + "; test the value for nil first"
		})
	}
}

// checkStored raises an error if a row or a state.value is set to nil or null, and so deleted.
func (s *interpreter) checkStored(f *lua.Frame, number int, v lua.Value, method string) {
	if !s.Rules.WrittenNils || !v.IsNil() && v != s.null {
		return
	}
	c, advice := &s.Collections[number], "to delete the row, call delete(key)"
	if c.Single {
		advice = "to delete the value, call delete()"
	}
	f.Raisef("%s: the value for '%s' is nil or null; %s", method, c.Name, advice)
}
