package language

import (
	"math"
	"slices"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// rankLookupSteps is the price of finding a rank in an order.
const rankLookupSteps = 20

// byKey is the name of the order by key, which every map has.
const byKey = "key"

// choice is a range of a map in one of its orders: n rows from a rank on, or backwards from there.
type choice struct {
	order state.Order
	at, n int
	back  bool
	visit *state.Visit // tells a followed query what it depends on; may be nil

	index  *script.Index // nil: the order is not an index
	prefix string        // the key prefix of its rows in the order: owner and fixed fields
	fixed  int           // the number of fixed index fields
	values *lua.Table    // of the fixed fields
	more   bool          // the limit excluded some rows
}

// choose reads the options of a method such as range, and finds the range.
func (s *interpreter) choose(f *lua.Frame, args []lua.Value, method string) choice {
	number := s.self(f, args)
	return s.choiceOf(f, number, s.fields(f, method, lua.Arg(args, 1)), method)
}

// choiceOf finds the range that some options select.
func (s *interpreter) choiceOf(f *lua.Frame, number int, t *lua.Table, method string) choice {
	c := s.orderOf(f, number, t, method)
	open, openFrom, openTo := t.Field("open"), false, false
	if !open.IsNil() {
		side := shownValue(open)
		openFrom, openTo = side == "from" || side == "both", side == "to" || side == "both"
		if !openFrom && !openTo {
			f.Raisef("%s: open must be \"from\", \"to\" or \"both\": the end that does not belong to the "+
				"range", method)
		}
	}
	first, end := s.beginChecked(f, &c, method)
	lo, hi := first, end
	if from := t.Field("from"); !from.IsNil() {
		lo = s.border(f, c, from, openFrom)
		c.visit.From(s.key)
		if lo == first || lo == end {
			s.checkBound(f, &c, method, "from", from)
		}
	}
	if to := t.Field("to"); !to.IsNil() {
		hi = s.border(f, c, to, !openTo)
		c.visit.To(s.key)
		if hi == first || hi == end {
			s.checkBound(f, &c, method, "to", to)
		}
	}
	if after := t.Field("after"); !after.IsNil() && c.back {
		hi = min(hi, s.rankOfCursor(f, c, "after", after))
		c.visit.To(s.key)
	} else if !after.IsNil() {
		lo = max(lo, s.rankOfCursor(f, c, "after", after))
		c.visit.From(s.key)
	}
	if through := t.Field("through"); !through.IsNil() && c.back {
		lo = max(lo, s.rankOfCursor(f, c, "through", through))
		c.visit.From(s.key)
	} else if !through.IsNil() {
		hi = min(hi, s.rankOfCursor(f, c, "through", through))
		c.visit.To(s.key)
	}
	c.n = max(0, hi-lo)
	skip := min(c.n, s.amount(f, t, method, "skip", 0))
	limit := s.amount(f, t, method, "limit", math.MaxInt)
	if method == "first" {
		limit = min(limit, 1)
	}
	c.n, c.more = min(c.n-skip, limit), c.n-skip > limit
	c.at = lo + skip
	if c.back {
		c.at = hi - 1 - skip
	}
	if method == "remove" {
		s.checkRemoved(f, &c, t.Field("from"), t.Field("to"))
	}
	if method == "page" && c.more { // its cursor says that there is a further row
		c.visit.StopAfter(skip+c.n+1, lo, hi, c.back)
	} else if method != "page" && c.n == limit {
		c.visit.StopAfter(skip+c.n, lo, hi, c.back)
	}
	return c
}

// begin returns the ranks at which the keys with the prefix of c begin and end. All of them count
// as read until c.visit is narrowed, so the reads that follow need not be recorded.
func (c *choice) begin(v *state.View) (lo, hi int) {
	c.visit, v = state.VisitPrefix(v, c.order, c.prefix), state.Unrecorded(v)
	if c.prefix == "" {
		return 0, v.Count(c.order)
	}
	lo, _ = v.Place(c.order, c.prefix)
	hi, _ = v.Place(c.order, c.prefix+state.BehindRank)
	return lo, hi
}

// orderOf reads {by, reverse, prefix}.
func (s *interpreter) orderOf(f *lua.Frame, number int, t *lua.Table, method string) choice {
	c := choice{order: state.Order{Number: number}, prefix: s.row}
	declared, by := &s.Collections[number], t.Field("by")
	if s.Rules.Room && isByScan(declared, by) {
		c.order.By = state.ByHash
	} else if c.index = s.indexOf(f, declared, by, method); c.index != nil {
		c.order.By = c.index.By
	} else if !by.IsNil() && shownValue(by) != byKey {
		if !by.IsString() || by.Text() != declared.Order || declared.Order == "" {
			f.Raisef("%s: the map '%s' is not ordered by '%s'; declare it as state.map(\"%s\", "+
				"{order = \"value\"}), or with the name of a field", method, declared.Name, shownValue(by),
				declared.Name)
		}
		c.order.By = state.ByField(declared.Order)
	}
	if prefix := t.Field("prefix"); !prefix.IsNil() {
		s.fixFields(f, &c, prefix, method)
	}
	if c.index != nil && c.fixed < c.index.Each { // or a row would appear once for each element
		f.Raisef("%s: prefix must fix the fields up to the list '%s' of the index '%s'", method,
			c.index.Fields[c.index.Each-1], c.index.Name)
	}
	c.back = s.flag(f, t, method, "reverse")
	return c
}

// border returns the number of rows before a key or value, including those that have it if behind
// is set. It leaves the key of that border in s.key.
func (s *interpreter) border(f *lua.Frame, c choice, v lua.Value, behind bool) int {
	f.Charge(rankLookupSteps, 0)
	switch {
	case c.order.By == "" || c.index != nil && c.fixed == len(c.index.Fields):
		s.key = s.appendKey(f, append(s.key[:0], c.prefix...), v)
		if behind {
			s.key = append(s.key, 0)
		}
	case c.index != nil:
		s.key = s.appendField(f, append(s.key[:0], c.prefix...), v, "from and to")
		if behind {
			s.key = append(s.key, state.BehindRank...)
		}
	default:
		var ok bool
		if s.key, ok = state.Rank(append(s.key[:0], s.row...), scalar(v)); !ok {
			f.Raisef("an order by value has numbers, and strings of at most %d bytes; from and to must be "+
				"such, not %s", state.MaxRanked, v.TypeName())
		}
		f.Charge(len(s.key)/32, 0)
		if behind {
			s.key = append(s.key, state.BehindRank...)
		}
	}
	rank, _ := state.Unrecorded(s.View).Place(c.order, script.Text(s.key))
	return rank
}

// scalar converts a number or a string to a token. Other values give the zero Token.
func scalar(v lua.Value) value.Token {
	switch {
	case v.IsNumber():
		return value.Token{Kind: value.Number, Number: v.Float()}
	case v.IsString():
		return value.Token{Kind: value.String, Bytes: script.Raw(v.Text())}
	}
	return value.Token{}
}

// amount reads a field with a number of rows.
func (s *interpreter) amount(f *lua.Frame, t *lua.Table, method, name string, without int) int {
	v := t.Field(name)
	if v.IsNil() {
		return without
	}
	n, ok := value.Integer(v.Float())
	if !v.IsNumber() || !ok || n < 0 {
		f.Raisef("%s: %s must be an integer from 0 on, not %s", method, name, s.shownAmount(v))
	}
	return int(n)
}

// shownAmount is shownValue for what should be a number, and may be its digits.
func (s *interpreter) shownAmount(v lua.Value) string {
	shown := shownValue(v)
	if _, err := strconv.ParseFloat(shown, 64); err == nil && v.IsString() && s.Rules.TypedBounds {
		return `the string "` + shown + `"`
	}
	return shown
}

// each calls do with the rows of a choice, for as long as it returns true.
func (s *interpreter) each(f *lua.Frame, c choice, do func(p state.Pair) bool) {
	for v := state.Unrecorded(s.View); c.n > 0; {
		f.Charge(rankLookupSteps, 0)
		s.page = c.nextPage(v, s.page[:0])
		for _, p := range s.page {
			if !do(p) {
				return
			}
		}
	}
}

// nextPage takes the first rows out of a range, and returns them in the empty slice dst.
func (c *choice) nextPage(v *state.View, dst []state.Pair) []state.Pair {
	dst = v.Slice(dst, c.order, c.at, min(c.n, script.PageSize), c.back)
	c.n -= len(dst)
	c.at += len(dst)
	if c.back {
		c.at -= 2 * len(dst)
	}
	return dst
}

// listedChoice is m:range{...} or m:keys{...}.
func (s *interpreter) listedChoice(f *lua.Frame, args []lua.Value, method string) []lua.Value {
	if len(args) > 2 {
		f.NoteIgnored("map:"+method, args, 2)
	}
	all := s.newRowList(f, method == "range")
	c := s.choose(f, args, method)
	s.each(f, c, func(p state.Pair) bool {
		all.add(f, c.order.Number, p)
		return true
	})
	return f.Give(all.value())
}

// count is m:count{...}: it returns the number of rows in the range.
func (s *interpreter) count(f *lua.Frame, args []lua.Value) []lua.Value {
	return f.Give(lua.Number(float64(s.choose(f, args, "count").n)))
}

// remove is m:remove{...}: it deletes the rows in the range, and returns their number. It finds all
// of them before it deletes the first.
func (s *interpreter) remove(f *lua.Frame, args []lua.Value) []lua.Value {
	s.mayWrite(f)
	number := s.self(f, args)
	options := s.fields(f, "remove", lua.Arg(args, 1))
	s.checkRemoval(f, options)
	c := s.choiceOf(f, number, options, "remove")
	if (script.Remover{Script: s.Script}).MayCut(c.n) {
		remover{s}.cut(f, c)
		return f.Give(lua.Number(float64(c.n)))
	}
	keys := make([]string, 0, min(c.n, script.MinCut))
	remover{s}.chargeFinding(f, c, func(key string) { keys = append(keys, key) })
	for _, key := range keys {
		s.write(f, c.order.Number, script.Raw(key), nil)
	}
	return f.Give(lua.Number(float64(len(keys))))
}

// at is m:at(i, {by, reverse}): it returns the key and the value of row i, counted from 1.
func (s *interpreter) at(f *lua.Frame, args []lua.Value) []lua.Value {
	c, isRange := s.ordered(f, args, "at")
	i, ok := value.Integer(lua.Arg(args, 1).Float())
	if !lua.Arg(args, 1).IsNumber() || !ok || i < 1 {
		f.Raisef("at: a place is an integer from 1 on, not %s; reverse = true counts from the end",
			shownValue(lua.Arg(args, 1)))
	}
	f.Charge(rankLookupSteps, 0)
	lo, hi := c.ranks()
	if !isRange {
		lo, hi = s.beginChecked(f, &c, "at")
		c.visit.StopAfter(int(i), lo, hi, c.back)
	}
	c.at = lo + int(i) - 1
	if c.back {
		c.at = hi - int(i)
	}
	c.n = 1
	if c.at < lo || c.at >= hi {
		c.n = 0
	}
	s.page = state.Unrecorded(s.View).Slice(s.page[:0], c.order, c.at, c.n, false)
	return s.pair(f, c.order.Number, s.page)
}

// rank is m:rank(key, {by, reverse}): it returns the rank of a row, counted from 1, or nil.
func (s *interpreter) rank(f *lua.Frame, args []lua.Value) []lua.Value {
	c, isRange := s.ordered(f, args, "rank")
	key := s.soughtKey(f, c.order.Number, args)
	f.Charge(2*rankLookupSteps, 0)
	if c.order.By != "" {
		val, _ := s.View.Get(c.order.Number, key)
		f.Charge(len(val)/32, 0)
		s.surcharge(f, c.rankSteps(val), 0)
		var ok bool
		if key, ok = c.entryOf(nil, script.Text(key), val); !ok {
			return f.Give(lua.Value{})
		}
	}
	rank, found := state.Unrecorded(s.View).Place(c.order, script.Text(key))
	lo, hi := c.ranks()
	if !isRange {
		lo, hi = s.beginChecked(f, &c, "rank")
		c.visit.StopAt(script.Text(key), c.back)
	}
	if !found || rank < lo || rank >= hi {
		return f.Give(lua.Value{})
	}
	if c.back {
		return f.Give(lua.Number(float64(hi - rank)))
	}
	return f.Give(lua.Number(float64(rank - lo + 1)))
}

// entryOf is state.RankOf. In an index over a list, it takes the element from the prefix, whether
// or not the row has it.
func (c *choice) entryOf(dst []byte, key, val string) ([]byte, bool) {
	if c.index == nil || c.index.Each == 0 {
		return state.RankOf(dst, c.order.By, key, val)
	}
	return state.RankFrom(append(dst, c.prefix...), c.order.By, c.fixed, key, val)
}

// rankSteps returns the price of finding the rank of a stored value in the order.
func (c *choice) rankSteps(val string) int {
	if c.index != nil {
		return (1 + len(c.index.Fields)) * rankSteps(val)
	}
	return fieldSteps(c.order.By, val)
}

// ordered reads the optional second argument of at and rank. Unless isRange is set, it has only
// by, reverse and prefix, and c is an order without a range.
func (s *interpreter) ordered(
	f *lua.Frame, args []lua.Value, method string,
) (c choice, isRange bool) {
	number := s.self(f, args)
	if lua.Arg(args, 2).IsNil() {
		return choice{order: state.Order{Number: number}, prefix: s.row}, false
	}
	t := s.fields(f, method, args[2])
	for k := range t.All {
		if !slices.Contains(orderOptions, k.Text()) {
			return s.choiceOf(f, number, t, method), true
		}
	}
	return s.orderOf(f, number, t, method), false
}

// ranks returns the least rank of a range, and the one behind its greatest.
func (c *choice) ranks() (lo, hi int) {
	if c.back {
		return c.at + 1 - c.n, c.at + 1
	}
	return c.at, c.at + c.n
}
