package language

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// The prices of lua.Rules.Room.
const (
	cutSteps    = 500  // deleting a range, for the map and for each of its orders and companions
	cutBytes    = 2048 // likewise
	exemptSteps = 20
	exemptBytes = 32
)

// byScan names the order of m:scan, with lua.Rules.Room.
const byScan = "scan"

// isByScan reports whether the option by names that order, and no other of the map.
func isByScan(c *script.Collection, by lua.Value) bool {
	return c.Scan && by.IsString() && by.Text() == byScan && c.Order != byScan &&
		!slices.ContainsFunc(c.Indexes, func(x script.Index) bool { return x.Name == byScan })
}

// remover deletes the rows of m:remove, and charges for them.
type remover struct{ *interpreter }

// cut is m:remove for a range that script.Remover.MayCut.
func (s remover) cut(f *lua.Frame, c choice) {
	number := c.order.Number
	if s.Rules.Room {
		trees := 1 + len(s.Collections[number].Orders()) + len(s.Collections[number].Companions())
		f.Charge(trees*cutSteps+len(s.Collections), trees*cutBytes)
		s.written += c.n
	} else {
		s.chargeEachRemoval(f, c)
	}
	r := state.Range{Order: c.order, Row: s.row}
	r.Lo, r.Hi = c.ranks()
	script.Remover{Script: s.Script}.RemoveRows(r)
	if w := s.within; w != nil && s.Rules.Room {
		s.touch(f, w.owner, w.key)
	} else if w != nil {
		s.noteChange(w.owner, w.key)
	}
}

// chargeEachRemoval charges what deleting the rows one by one does, in the same order. A call that
// exceeds a limit then ends with the same usage.
func (s remover) chargeEachRemoval(f *lua.Frame, c choice) {
	s.chargeFinding(f, c, func(string) {})
	for at, left := c.at, c.n; left > 0; left -= len(s.page) {
		s.page = s.View.Slice(s.page[:0], c.order, at, min(left, script.PageSize), c.back)
		for _, p := range s.page {
			s.interpreter.chargeRow(f, c.order.Number, script.Raw(p.Key), "")
			if w := s.within; w != nil {
				s.chargeChange(f, w.owner, w.key)
			}
		}
		at += len(s.page)
		if c.back {
			at -= 2 * len(s.page)
		}
	}
}

// chargeFinding charges for finding the rows that m:remove deletes, and passes their keys to found.
func (s remover) chargeFinding(f *lua.Frame, c choice, found func(key string)) {
	f.Charge(c.n*script.SetSteps(0, 0), c.n*16)
	s.each(f, c, func(p state.Pair) bool {
		f.Charge(script.KeySteps(len(p.Key)), 0)
		found(p.Key)
		return true
	})
}

// sizer has the functions by which a script says what its size limit covers.
type sizer struct{ *interpreter }

// declareUncounted is state.uncounted(c): the size of the machine leaves out the collection c,
// which it returns.
func (s sizer) declareUncounted(f *lua.Frame, args []lua.Value) []lua.Value {
	if !s.vm.Loading() {
		f.Raisef("state.uncounted may be used only while the script loads, outside all functions")
	}
	if o := lua.Arg(args, 0).Object(); o != nil {
		if h, ok := o.Value.(handle); ok {
			s.Collections[h.number].IsUncounted = true
			return f.Give(args[0])
		}
	}
	f.Raisef("state.uncounted takes what state.map or state.value has returned")
	return nil
}

// exempt is state.exempt(f, ...): it calls f, whose writes the size limit does not refuse.
func (s sizer) exempt(f *lua.Frame, args []lua.Value) []lua.Value {
	if lua.Arg(args, 0).Kind() != lua.KindClosure {
		f.Raisef("state.exempt takes a function of the script, not %s", lua.Arg(args, 0).TypeName())
	}
	f.Charge(exemptSteps+len(s.Collections)/4+len(args), exemptBytes)
	size := s.Exemptions.Size
	if size == nil {
		return f.Call(args[0], args[1:]...)
	}
	s.Exemptions.Size = nil // a call within this one is measured with it
	defer func() { s.Exemptions.Size = size }()
	before, events := size(), s.Effects.MadeBytes()
	results := f.Call(args[0], args[1:]...)
	s.Exemptions.Add(s.Mark(), size()-before, s.Effects.MadeBytes()-events)
	return results
}
