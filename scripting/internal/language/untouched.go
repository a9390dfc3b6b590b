package language

import (
	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Rows and lists of rows are decoded only when the script looks into them; see lua.Deferred. Until
// then, encoding them copies the stored bytes, which are canonical. Both are charged as if they had
// been decoded and encoded. Near a limit the general code runs, so that it fails at the same place.

// maxUntouched is the maximum length of a row that is measured. Measuring precedes the charge.
const maxUntouched = 16 << 10

// price is a number of steps and bytes.
type price struct{ steps, bytes int }

func (p *price) add(steps, bytes int) { p.steps, p.bytes = p.steps+steps, p.bytes+bytes }

// measures describe the work on a stored value within a table.
type measures struct {
	decoding, encoding price
	copied             int // see interpreter.copied
	height             int // levels of tables

	hasEmpty, hasEmptyMap bool
	hasNull               bool // one that a table would only remember
}

// measure adds the measures of a stored value. It returns false if decoding and encoding might
// change its bytes: for nil, and for maps with nil that is left out or with keys that are not
// short strings.
func (s *interpreter) measure(m *measures, val string) bool {
	r := value.NewReader(script.Raw(val))
	return len(val) <= maxUntouched && s.measureNext(m, &r, 0, value.Nil)
}

// measureNext measures an element of a table of the kind within, or with value.Nil a whole value.
func (s *interpreter) measureNext(m *measures, r *value.Reader, depth int, within value.Kind) bool {
	if b, ok := r.Text(); ok {
		s.measureText(m, len(b))
		return true
	}
	if _, ok := r.Number(); ok {
		return true
	}
	switch t, err := r.Next(); {
	case err != nil:
		return false
	case t.Kind == value.Nil:
		if within == value.Map && !s.seesNulls(s.running) {
			m.hasNull = true
			return s.Rules.WholeDocuments
		}
		return within != value.Nil
	case t.Kind == value.String:
		s.measureText(m, len(t.Bytes))
	case t.Kind == value.Array:
		return s.measureArray(m, r, t.Len, depth)
	case t.Kind == value.Map:
		return s.measureMap(m, r, t.Len, depth)
	}
	return true
}

func (s *interpreter) measureText(m *measures, bytes int) {
	m.encoding.steps += s.surcharged(copySteps(bytes))
	m.copied += bytes
}

func (s *interpreter) measureArray(m *measures, r *value.Reader, n, depth int) bool {
	m.decoding.add(s.surcharged(min(depth, 1)*tableSteps)+n/4, script.TableCost+n*script.ArrayCost)
	m.encoding.steps += listSteps(n)
	m.hasEmpty = m.hasEmpty || n == 0
	m.height = max(m.height, depth+1)
	for range n {
		if !s.measureNext(m, r, depth+1, value.Array) {
			return false
		}
	}
	return true
}

func (s *interpreter) measureMap(m *measures, r *value.Reader, n, depth int) bool {
	names := 0
	for range n {
		name, ok := r.Text()
		if !ok || !s.measureNext(m, r, depth+1, value.Map) {
			return false
		}
		names += len(name)
	}
	m.decoding.add(s.surcharged(min(depth, 1)*tableSteps)+s.MapSteps(n),
		script.TableCost+n*script.PairCost)
	m.encoding.add(s.recordSteps(n, names), n*script.PairCost)
	m.height = max(m.height, depth+1)
	if n == 0 {
		m.hasEmpty, m.hasEmptyMap = true, true
	}
	return n > 0 || s.Rules.KeptJSON
}

// listSteps returns what encodeTable charges for a list of n values, excluding the values.
func listSteps(n int) int { return n + n/8 }

// untouched is a lua.Source that can be encoded without being filled.
type untouched interface {
	// measures returns what encoding takes, and an upper bound of its length.
	measures() (m measures, size int)
	// append appends the encoding.
	append(dst []byte) []byte
}

// encodeUntouched is encodeTable for a table that has not been filled. For other tables, and near a
// limit, it charges nothing and returns false.
func (s *interpreter) encodeUntouched(dst []byte, v lua.Value, depth int) (_ []byte, ok bool) {
	u, ok := v.Source().(untouched)
	if !ok {
		return nil, false
	}
	m, size := u.measures()
	if depth+m.height > s.maxDepth() || len(dst)+size > s.maxSize() ||
		m.hasEmptyMap && !s.keepsObjects() || m.hasNull && s.skipsNulls ||
		!s.vm.TakeIfLeft(m.encoding.steps, m.encoding.bytes) {
		return nil, false
	}
	s.copied, s.hasEmpty = s.copied+m.copied, s.hasEmpty || m.hasEmpty
	return u.append(dst), true
}

// storedRow is the source of a row that is a map, and that measure has accepted.
type storedRow struct {
	lua.Deferred
	s   *interpreter
	val string
}

// isMap reports whether a stored value of at most maxUntouched bytes is a map.
func isMap(val string) bool {
	return val[0]&0xf0 == msgpack.CodeFixMap || val[0] == msgpack.CodeMap16
}

// deferRow is decode for a stored map. If that cannot stay encoded, and near a limit, it charges
// nothing and returns false.
func (s *interpreter) deferRow(val string) (v lua.Value, ok bool) {
	var m measures
	if s.isGeneral || !s.measure(&m, val) || !s.vm.TakeIfLeft(m.decoding.steps, m.decoding.bytes) {
		return v, false
	}
	row := &storedRow{s: s, val: val}
	return row.From(row), true
}

// FilledBytes is the optional method of lua.Source.
func (row *storedRow) FilledBytes() int {
	m, _ := row.measures()
	return m.decoding.bytes
}

// Fill implements lua.Source.
func (row *storedRow) Fill(t *lua.Table) {
	s, r := row.s, value.NewReader(script.Raw(row.val))
	head, _ := r.Next() // measure has read all of it
	t.Reserve(head.Len)
	s.isPaid = true
	_ = s.decodePairs(&r, t, head.Len, 0)
	s.isPaid = false
}

func (row *storedRow) measures() (m measures, size int) {
	row.s.measure(&m, row.val)
	return m, len(row.val)
}

func (row *storedRow) append(dst []byte) []byte { return append(dst, row.val...) }

// rowList builds the result of a method that lists rows.
type rowList struct {
	s      *interpreter
	values bool        // it has {key, value}, not only keys
	page   *storedPage // nil: there is no row yet, or the list is filled
	list   lua.Value   // nil: there is no row yet
}

// newRowList returns an empty list at the price of an empty table.
func (s *interpreter) newRowList(f *lua.Frame, values bool) rowList {
	f.ChargeTable()
	return rowList{s: s, values: values}
}

// add is appendRow for a row of interpreter.page.
func (l *rowList) add(f *lua.Frame, number int, p state.Pair) {
	s := l.s
	if l.list.IsNil() && l.values && !s.Collections[number].Converts && !s.isGeneral {
		l.page = &storedPage{s: s, pairs: make([]state.Pair, 0, len(s.page))}
		l.list = l.page.From(l.page)
	}
	if l.page == nil || !l.page.add(p) {
		l.page = nil
		s.appendRow(f, l.value().Table(), number, p, l.values)
	} else {
		s.noteRead(number, p.Val)
	}
}

// value returns the list.
func (l *rowList) value() lua.Value {
	if l.list.IsNil() {
		l.list = lua.FromTable(lua.List(nil))
	}
	return l.list
}

// storedPage is the source of a list of {key, value} whose values measure has accepted.
type storedPage struct {
	lua.Deferred
	s     *interpreter
	pairs []state.Pair
	room  int      // the capacity that the list would have
	sum   measures // of the keys and values
	size  int      // an upper bound of the encoded length of the pairs
	paid  int      // the bytes that were charged for them
}

// add adds a row at the price of appendRow, or charges nothing and returns false.
func (g *storedPage) add(p state.Pair) bool {
	s, m, room := g.s, g.sum, g.room
	m.decoding = price{rowSteps + storedSteps(p.Val), len(p.Key) + storedBytes}
	m.decoding.add(s.vm.ListPrice(2))
	if len(g.pairs) == room {
		var growth price
		growth.steps, growth.bytes, room = s.vm.GrowthPrice(room)
		m.decoding.add(growth.steps, growth.bytes)
	}
	if !s.measure(&m, p.Val) || !s.vm.TakeIfLeft(m.decoding.steps, m.decoding.bytes) {
		return false
	}
	key, _, _ := state.SplitKey(p.Key)
	s.measureText(&m, len(key))
	g.pairs, g.room, g.sum = append(g.pairs, p), room, m
	g.paid += m.decoding.bytes
	g.size += maxHead + len(p.Key) + len(p.Val)
	return true
}

// maxHead is the length of the longest head of a table or a string.
const maxHead = 5

// FilledBytes is the optional method of lua.Source.
func (g *storedPage) FilledBytes() int { return g.paid }

// Fill implements lua.Source. The rows stay encoded.
func (g *storedPage) Fill(t *lua.Table) {
	s, n := g.s, len(g.pairs)
	list, tables := make([]lua.Value, n, g.room), make([]lua.Table, n)
	values := make([]lua.Value, 2*n)
	s.isPaid = true
	for i, p := range g.pairs {
		pair := values[2*i : 2*i+2 : 2*i+2]
		pair[0] = keyValue(p.Key)
		if isMap(p.Val) {
			row := &storedRow{s: s, val: p.Val}
			pair[1] = row.From(row)
		} else {
			r := value.NewReader(script.Raw(p.Val))
			pair[1], _ = s.decode(&r, 0) // measure has read all of it
		}
		tables[i].SetList(pair)
		list[i] = lua.FromTable(&tables[i])
	}
	s.isPaid, g.pairs = false, nil
	t.SetList(list)
}

func (g *storedPage) measures() (m measures, size int) {
	m = g.sum
	m.encoding.steps += listSteps(len(g.pairs)) + len(g.pairs)*listSteps(2)
	m.height += 2
	return m, maxHead + g.size
}

func (g *storedPage) append(dst []byte) []byte {
	dst = value.AppendArray(dst, len(g.pairs))
	for _, p := range g.pairs {
		dst = value.AppendArray(dst, 2)
		if text, n, isString := state.SplitKey(p.Key); isString {
			dst = value.AppendString(dst, text)
		} else {
			dst = value.AppendNumber(dst, float64(n))
		}
		dst = append(dst, p.Val...)
	}
	return dst
}
