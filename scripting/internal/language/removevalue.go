package language

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

const (
	// maxWidth bounds the option width of remove_value.
	maxWidth = 1024
	// The steps of comparing a row, and an item of a list.
	compareRowSteps, compareItemSteps = 4, 2
)

// valueRemoval is a call of m:remove_value. It builds no values of Lua, so it allocates only what
// undoes its writes. It is charged at most half of the limit of steps, so that it succeeds at any
// size of the map; a call cannot repeat that.
type valueRemoval struct {
	*interpreter
	f       *lua.Frame
	all     choice // the whole map, in the order of the search
	sought  string // encoded
	width   int    // zero: the rows are no lists
	maxUsed int64  // the steps of the call beyond which nothing is charged

	rows  []state.Pair
	items []string // of one row
}

// removeValue is m:remove_value(v, {reverse, limit, width}): it removes the rows or the items of
// lists that equal v, and returns their number.
func (s remover) removeValue(f *lua.Frame, args []lua.Value) []lua.Value {
	const method = "remove_value"
	s.mayWrite(f)
	number, v, options := s.self(f, args), lua.Arg(args, 1), lua.Arg(args, 2)
	if v.IsNil() || v == s.null || s.Collections[number].Converts {
		f.Raisef("%s takes a value, and a map without the option convert", method)
	}
	r := valueRemoval{interpreter: s.interpreter, f: f, sought: string(s.encoded(f, v))}
	s.lost = nil // it is not stored
	limit := math.MaxInt
	if !options.IsNil() {
		t := s.fields(f, method, options)
		s.checkNoNil(f, t, method)
		r.all.back, limit = s.flag(f, t, method, "reverse"), s.amount(f, t, method, "limit", limit)
		if r.width = s.amount(f, t, method, "width", 0); r.width > maxWidth {
			f.Raisef("%s: width is %d, at most %d are allowed", method, r.width, maxWidth)
		}
	}
	f.Charge(2*rankLookupSteps, 0)
	r.maxUsed = s.vm.Used().Steps + s.vm.Limits().Steps/2
	r.all.order = state.Order{Number: number}
	lo, hi := s.bounds(r.all.order)
	r.all.at, r.all.n = lo, hi-lo
	if r.all.back {
		r.all.at = hi - 1
	}
	if r.width == 0 {
		return f.Give(lua.Number(float64(r.removeRows(limit))))
	}
	return f.Give(lua.Number(float64(r.removeItems(limit))))
}

// charge charges steps, and refunds all beyond maxUsed.
func (r *valueRemoval) charge(steps int) {
	r.f.Charge(int(min(int64(steps), r.maxUsed-r.vm.Used().Steps)), 0)
}

// part returns n rows of c, after skipping some.
func (c choice) part(skip, n int) choice {
	c.n = n
	if c.back {
		skip = -skip
	}
	c.at += skip
	return c
}

// turned returns the same rows in the other direction.
func (c choice) turned() choice {
	c = c.part(c.n-1, c.n)
	c.back = !c.back
	return c
}

// read yields the rows of a choice with their places in it. They may be overwritten meanwhile.
func (r *valueRemoval) read(c choice) func(yield func(int, state.Pair) bool) {
	return func(yield func(int, state.Pair) bool) {
		for done, n := 0, 2; done < c.n; done, n = done+len(r.rows), min(2*n, script.PageSize) {
			r.charge(rankLookupSteps)
			r.rows = r.View.Slice(r.rows[:0], c.order, c.part(done, 0).at, min(n, c.n-done), c.back)
			for i, p := range r.rows {
				r.charge(compareRowSteps + len(p.Val)/64)
				if !yield(done+i, p) {
					return
				}
			}
		}
	}
}

// removeRows deletes up to limit rows with the sought value, each run of them as a range.
func (r *valueRemoval) removeRows(limit int) (removed int) {
	for left := r.all; removed < limit && left.n > 0; {
		first, n := 0, 0
		for i, p := range r.read(left) {
			isSought := r.isAlike(p.Val, r.sought)
			if isSought {
				first, n = i-n, n+1
			}
			if n > 0 && !isSought || removed+n == limit {
				break
			}
		}
		if n == 0 {
			break
		}
		r.delete(left.part(first, n))
		removed += n
		if left.back { // the ranks below the run stay
			left = left.part(first+n, left.n-first-n)
		} else {
			left = left.part(first, left.n-first-n)
		}
	}
	return removed
}

// delete deletes the rows of a choice.
func (r *valueRemoval) delete(c choice) {
	if (script.Remover{Script: r.Script}).MayCut(c.n) {
		remover{r.interpreter}.cut(r.f, c)
		r.charge(0)
		return
	}
	if c.back {
		c = c.turned()
	}
	for range c.n {
		r.charge(rankLookupSteps)
		r.rows = r.View.Slice(r.rows[:0], c.order, c.at, 1, false)
		r.write(r.f, c.order.Number, script.Raw(r.rows[0].Key), nil)
	}
}

// split returns the encoded items of a row, in the direction of a choice.
func (r *valueRemoval) split(p state.Pair, back bool) []string {
	in := value.NewReader(script.Raw(p.Val))
	head, err := in.Next()
	isList := head.Kind == value.Array || head.Kind == value.Map && head.Len == 0
	if err != nil || !isList || head.Len > r.width {
		r.f.Raisef("remove_value: the row '%s' is no list of up to %d items",
			shownValue(keyValue(p.Key)), r.width)
	}
	r.items = r.items[:0]
	for range head.Len {
		from := in.Pos()
		if _, isText := in.Text(); !isText {
			_ = in.Skip() // stored values are valid
			r.charge(in.Pos() - from)
		}
		r.items = append(r.items, p.Val[from:in.Pos()])
	}
	r.charge(head.Len * compareItemSteps)
	if back {
		slices.Reverse(r.items)
	}
	return r.items
}

// removeItems removes up to limit items from the lists. It rewrites the rows between those with
// such an item and the nearer end of the map.
func (r *valueRemoval) removeItems(limit int) int {
	first, last, found := 0, 0, 0
	for i, p := range r.read(r.all) {
		if found >= limit {
			break
		}
		for _, item := range r.split(p, false) {
			if !r.isAlike(item, r.sought) {
				continue
			}
			if last, found = i, found+1; found == 1 {
				first = i
			}
		}
	}
	n := min(found, limit)
	switch behind := r.all.n - first; {
	case n == 0:
	case behind <= last:
		r.compact(r.all.part(first, behind), 0, n)
	default:
		r.compact(r.all.part(0, last+1).turned(), found-n, n)
	}
	return n
}

// compact rewrites rows that reach an end of the map, towards that end. It keeps the first spared
// of the sought items, and removes the next n. Only the last row that remains may not be full.
func (r *valueRemoval) compact(c choice, spared, n int) {
	var kept []string
	written := 0
	store := func() {
		if c.back {
			slices.Reverse(kept)
		}
		row := value.AppendArray(r.Buf[:0], len(kept))
		for _, item := range kept {
			row = append(row, item...)
		}
		r.Buf = row
		if len(row) > value.MaxLargeSize {
			r.raise(r.f, "remove_value: ", script.SizeError(value.MaxLargeSize))
		}
		r.f.Charge(0, len(row))
		r.charge(rankLookupSteps + script.ValueSteps(len(row)))
		r.page = r.View.Slice(r.page[:0], c.order, c.part(written, 0).at, 1, false)
		r.write(r.f, c.order.Number, script.Raw(r.page[0].Key), row)
		kept, written = kept[:0], written+1
	}
	for _, p := range r.read(c) {
		for _, item := range r.split(p, c.back) {
			if r.isAlike(item, r.sought) {
				spared--
				if spared < 0 && spared >= -n {
					continue
				}
			}
			if kept = append(kept, item); len(kept) == r.width {
				store()
			}
		}
	}
	if len(kept) > 0 {
		store()
	}
	r.delete(c.part(written, c.n-written))
}
