package language

import (
	"fmt"
	"math"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// bound is a value that a method compares with one part of the keys of an order.
type bound struct {
	method, option string
	v              lua.Value
	prefix         string // what precedes that part in the keys of the rows in question
	field          int    // the number of index fields in prefix
}

// beginChecked is c.begin. If no row has the prefix of c, it checks the types of its values.
func (s *interpreter) beginChecked(f *lua.Frame, c *choice, method string) (lo, hi int) {
	lo, hi = c.begin(s.View)
	for i, n := 0, len(s.row); lo == hi && i < c.fixed; i++ {
		v := c.values.Index(i + 1)
		s.checkType(f, c, bound{method, "prefix", v, c.prefix[:n], i})
		s.suspicions.key, _ = state.RankField(s.suspicions.key[:0], fieldToken(v))
		n += len(s.suspicions.key)
	}
	return lo, hi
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
	seen, bit := s.typesSeen(c), typeBit(b)
	if !mayFail && (s.Printer == nil || *seen&bit != 0) {
		return
	}
	others, hasOwn := s.otherTypes(c.order, b)
	if hasOwn {
		*seen |= bit
	}
	if others == "" {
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

// otherTypes reports whether a row has the type of a bound. Otherwise it names the type of the
// rows, if there are any. Scripts write false for "none" in a field of any type, so that differs
// only from its own text.
func (s *interpreter) otherTypes(o state.Order, b bound) (others string, hasOwn bool) {
	has := func(t value.Token, bytes int) bool {
		lo, hi := s.ranksLike(o, b.prefix, t, bytes)
		return lo < hi
	}
	isBooleanText := b.v.IsString() && (b.v.Text() == "true" || b.v.Text() == "false")
	switch {
	case !b.v.Truth() || has(value.Token{Kind: fieldToken(b.v).Kind}, 1):
		return "", true
	case has(value.Token{Kind: value.Number}, 1):
		return "numbers", false
	case has(value.Token{Kind: value.String}, 1):
		return "strings", false
	case has(value.Token{Kind: value.Bool, Bool: true}, 2),
		isBooleanText && has(value.Token{Kind: value.Bool}, 2):
		return "booleans", false
	}
	return "", false
}

// ranksLike returns the range of the keys that continue a prefix with so many bytes of the rank of
// t. The key of a row begins with the same byte as a rank of its type.
func (s *interpreter) ranksLike(
	o state.Order, prefix string, t value.Token, bytes int,
) (lo, hi int) {
	key, _ := state.RankField(append(s.suspicions.key[:0], prefix...), t)
	key, v := key[:len(prefix)+bytes], state.Unrecorded(s.View)
	lo, _ = v.Place(o, script.Text(key))
	key[len(key)-1]++
	hi, _ = v.Place(o, script.Text(key))
	s.suspicions.key = key
	return lo, hi
}

// checkRemoved warns if remove is about to delete rows of another type than that of its only bound.
// It does not fail, since a script may mean that: numbers sort before all strings.
func (s *interpreter) checkRemoved(f *lua.Frame, c *choice, from, to lua.Value) {
	if s.Printer == nil || c.n == 0 || from.IsNil() == to.IsNil() {
		return
	}
	option, v, first := "from", from, c.at
	if from.IsNil() {
		option, v = "to", to
	}
	if c.back {
		first -= c.n - 1
	}
	lo, hi := s.ranksLike(c.order, c.prefix, value.Token{Kind: fieldToken(v).Kind}, 1)
	if own := max(0, min(hi, first+c.n)-max(lo, first)); own < c.n {
		s.suspicions.warn(s, "key-type", f.Where(), func() string {
			return fmt.Sprintf("remove: %s has a %s, but %d of the rows that it deletes from '%s' have "+
				"another type there; convert it, or give both from and to", option, v.TypeName(),
				c.n-own, s.Collections[c.order.Number].Name)
		})
	}
}
