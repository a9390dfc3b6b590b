package language

import (
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// bound is a value that a method compares with one part of the keys of an order.
type bound struct {
	method, option string
	v              lua.Value
	prefix         string // what precedes that part in the keys of the rows in question
	field          int    // the number of index fields in prefix
}

// checkBound is checkType for an end of a range. The two values that select all rows of their own
// type and no other are right for any rows.
func (s *interpreter) checkBound(f *lua.Frame, c *choice, method, option string, v lua.Value) {
	isLower := option == "from" || option == "lo"
	if isLower && v.IsString() && v.Text() == "" || !isLower && v == lua.Number(math.Inf(1)) {
		return
	}
	s.checkType(f, c, bound{method, option, v, c.prefix, c.fixed})
}

// checkType warns of a bound whose type no row has, since it selects all rows or none. With
// lua.Rules.TypedBounds, remove fails instead. It charges nothing, and records no read.
func (s *interpreter) checkType(f *lua.Frame, c *choice, b bound) {
	mayFail := s.Rules.TypedBounds && b.method == "remove"
	if s.Printer == nil && !mayFail {
		return
	}
	seen, bit := s.typesSeen(c), typeBit(b)
	if *seen&bit != 0 && !mayFail {
		return
	}
	others, hasOwn := countTypes(state.Unrecorded(s.View), c.order, b.prefix).besides(b.v)
	if hasOwn {
		*seen |= bit
	}
	if hasOwn || others == "" {
		return
	}
	message := func() string {
		return fmt.Sprintf("%s: %s has a %s, but the rows of '%s' have only %s there, so it selects "+
			"all of them or none; convert it, as with tonumber or tostring", b.method, b.option,
			b.v.TypeName(), s.Collections[c.order.Number].Name, others)
	}
	if mayFail {
		f.Raisef("%s", message())
	}
	s.suspicions.warn(s, "key-type", f.Where(), message)
}

// typesSeen returns the set of the types that rows have had in an order, by typeBit. It saves
// looking for them again. It differs between nodes, so only warnings may depend on it.
func (s *interpreter) typesSeen(c *choice) *uint16 {
	const orders = 3 + maxIndexes // of a map: by key, by value and by hash, and its indexes
	if s.suspicions.types == nil {
		s.suspicions.types = make([]uint16, orders*len(s.Collections))
	}
	order := min(len(c.order.By), 1)
	if c.order.By == state.ByHash {
		order = 2
	}
	for i, all := 0, s.Collections[c.order.Number].Indexes; c.index != nil && i < len(all); i++ {
		if c.index == &all[i] {
			order = 3 + i
		}
	}
	return &s.suspicions.types[orders*c.order.Number+order]
}

// typeBit returns one of three bits for each field of an index, and for the key behind them.
func typeBit(b bound) uint16 {
	switch first := uint16(1) << (3 * b.field); {
	case b.v.IsNumber():
		return first
	case b.v.IsString():
		return first << 1
	default:
		return first << 2
	}
}

// typeCounts counts rows by the type of one part of their keys in an order.
type typeCounts struct{ falses, trues, numbers, strings int }

// countTypes counts the rows whose keys begin with a prefix, by what follows it. That may be a rank
// or the key of the row, which begin with the same byte for a type.
func countTypes(v *state.View, o state.Order, prefix string) typeCounts {
	before := func(t value.Token, bytes int) int {
		rank, _ := state.RankField(nil, t)
		n, _ := v.Place(o, prefix+string(rank[:bytes]))
		return n
	}
	first, _ := v.Place(o, prefix)
	end, _ := v.Place(o, prefix+state.BehindRank)
	trues := before(value.Token{Kind: value.Bool, Bool: true}, 2)
	numbers := before(value.Token{Kind: value.Number}, 1)
	strings := before(value.Token{Kind: value.String}, 1)
	return typeCounts{trues - first, numbers - trues, strings - numbers, end - strings}
}

// besides reports whether a row has the type of v, and names the types of the rows otherwise.
// Scripts write false for "none" in a field of any type, so it differs only from its own text.
func (n typeCounts) besides(v lua.Value) (others string, hasOwn bool) {
	switch {
	case v.IsNumber() && n.numbers > 0, v.IsString() && n.strings > 0,
		v.Kind() == lua.KindBool && (n.falses+n.trues > 0 || !v.Truth()):
		return "", true
	case n.numbers > 0:
		return "numbers", false
	case n.strings > 0:
		return "strings", false
	case n.trues > 0, n.falses > 0 && v.IsString() && (v.Text() == "true" || v.Text() == "false"):
		return "booleans", false
	}
	return "", false
}
