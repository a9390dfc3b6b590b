package language

import (
	"math"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// This file has the forms of methods that lua.Rules.SiblingOptions adds.

// hasAddedArgument reports whether a function uses argument i, which earlier versions have ignored.
// A further result of a call stays ignored, because correct scripts pass one without meaning to.
func (s *interpreter) hasAddedArgument(f *lua.Frame, name string, args []lua.Value, i int) bool {
	if !s.Rules.SiblingOptions || lua.Arg(args, i).IsNil() {
		return false
	}
	if !f.IsFurtherResult(i) {
		return true
	}
	s.suspicions.warn(s, IgnoredArgument, f.Where(), func() string {
		return signatureOf(name, &s.Rules).ShortName() + " ignores a further result of the call in its " +
			"last argument; pass that in a variable, or put the call in parentheses"
	})
	return false
}

// optionalChoice is choose for a method that earlier versions let take any argument. So an unknown
// option, or an argument that is no table, gets only a warning.
func (s *interpreter) optionalChoice(
	f *lua.Frame, number int, args []lua.Value, method string,
) (c choice, ok bool) {
	if len(args) < 2 || !s.Rules.SiblingOptions {
		return c, false
	}
	t := args[1].Table()
	if t == nil {
		f.NoteIgnored("map:"+method, args, 1)
		return c, false
	}
	f.Charge(t.Places()/8, 0)
	s.noteOptions(f, method, t)
	return s.choiceOf(f, number, t, method), true
}

// rowAt returns the key and the value at a rank of a range, or nil if the range is empty.
func (s *interpreter) rowAt(f *lua.Frame, c choice, rank int) []lua.Value {
	f.Charge(rankLookupSteps, 0)
	s.page = state.Unrecorded(s.View).Slice(s.page[:0], c.order, rank, min(c.n, 1), false)
	return s.pair(f, c.order.Number, s.page)
}

// loopLimit returns the limit of m:pairs(lo, hi, limit).
func (s *interpreter) loopLimit(f *lua.Frame, args []lua.Value) int64 {
	if !s.hasAddedArgument(f, "map:pairs", args, 3) {
		return math.MaxInt64
	}
	if !args[3].IsNumber() && !args[3].IsString() {
		f.NoteIgnored("map:pairs", args, 3)
		return math.MaxInt64
	}
	return int64(f.IntArg(args, 3))
}

// pairsOfChoice is m:pairs{...}. Later writes do not change what its iterator returns.
func (s *interpreter) pairsOfChoice(f *lua.Frame, args []lua.Value) []lua.Value {
	f.NoteIgnored("map:pairs", args, 2)
	c := s.choose(f, args, "pairs")
	view, loop := s.beginLoop(f, script.PageSize*32), s.LastLoop()
	var page []state.Pair
	next := 0
	return f.Give(s.iterator(args[0], func(f *lua.Frame, _ []lua.Value) []lua.Value {
		if loop != nil && loop.IsUndone {
			f.Raisef("pairs: pcall has undone the rows of this loop; call pairs again")
		}
		if next == len(page) && c.n > 0 {
			f.Charge(rankLookupSteps+min(c.n, script.PageSize)/4, 0)
			page, next = c.nextPage(state.Unrecorded(view), page[:0]), 0
		}
		if next == len(page) {
			return f.Give(lua.Value{})
		}
		p := page[next]
		next++
		f.Charge(4, 32)
		v := s.stored(f, c.order.Number, s.converted(f, view, c.order.Number, p.Key, p.Val))
		return f.Give(keyValue(p.Key), v)
	}))
}
