package valuetype

import (
	"bytes"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A date is a string as JavaScript writes a Date in JSON. Outside the years 0 to 9999, the year has
// a sign and six digits.
const (
	dateLayout    = "2006-01-02T15:04:05.000Z"
	longDateBytes = len("+00") + len(dateLayout)
)

// maxDateSteps bounds the alternatives that AppendTimes considers, for each byte of a value.
const maxDateSteps = 256

// MayHaveDate reports whether encoded values may contain a date. It is much faster than reading.
func MayHaveDate(encoded []byte) bool {
	for at := len(dateLayout); at < len(encoded); at++ {
		n := bytes.IndexByte(encoded[at:], 'Z')
		if n < 0 {
			break
		}
		if at += n; encoded[at-len(".000")] == '.' && encoded[at-len("T15:04:05.000")] == 'T' {
			return true
		}
	}
	return false
}

// NamesOf returns the names that stand for definitions, in the syntax of Type.String, and Time.
func NamesOf(definitions map[string]string) *Names {
	n := new(Names)
	n.AddRowTypes()
	for _, name := range slices.Sorted(maps.Keys(definitions)) {
		_ = n.Declare(name, "") // a built-in type stays as it is
	}
	for _, t := range n.order {
		t.parts[0] = n.OrAny(definitions[t.name])
	}
	n.Close()
	return n
}

// AppendTimes appends a valid value to dst, with milliseconds in place of each date for which the
// type admits a Time and no such string.
func (t *Type) AppendTimes(dst, encoded []byte) []byte {
	c := dateConverter{value.NewReader(encoded), encoded, dst, maxDateSteps * len(encoded)}
	c.convert([]*Type{t})
	if c.steps < 0 {
		return append(dst, encoded...)
	}
	return c.dst
}

// dateConverter copies a value from src to dst.
type dateConverter struct {
	r        value.Reader
	src, dst []byte
	steps    int // that are left
}

// convert copies the next value, which has one of some types.
func (c *dateConverter) convert(types []*Type) {
	start := c.r
	head, _ := c.r.Next()
	takesText := func(t *Type) bool { return t.beginsWith(head) }
	if ms, isDate := parseDate(head); isDate && slices.ContainsFunc(types, (*Type).IsTime) &&
		!slices.ContainsFunc(types, takesText) {
		c.dst = value.AppendNumber(c.dst, float64(ms))
		return
	}
	c.dst = append(c.dst, c.src[start.Pos():c.r.Pos()]...)
	if head.Kind < value.Array {
		return
	}
	tables := c.tablesFor(types, head)
	parts := make([]*Type, 0, len(tables))
	for i := 0; i < head.Len && c.steps >= 0; i++ {
		at := c.r.Pos()
		key := nextKey(&c.r, head, i)
		c.dst, parts = append(c.dst, c.src[at:c.r.Pos()]...), parts[:0]
		for _, table := range tables {
			if n := table.partFor(key); n >= 0 {
				parts = append(parts, table.parts[n])
			}
		}
		c.convert(parts)
	}
}

// tablesFor returns the alternatives that may describe the table whose head was just read, or none
// if any table will do.
func (c *dateConverter) tablesFor(types []*Type, head value.Token) (tables []*Type) {
	for _, t := range types {
		for _, part := range t.Resolved() {
			if c.steps--; c.steps < 0 || part.is("any") || part.is("table") {
				return nil
			}
			if part.isTable() && part.beginsWith(head) && !slices.Contains(tables, part) {
				tables = append(tables, part)
			}
		}
	}
	if len(tables) < 2 {
		return tables
	}
	return slices.DeleteFunc(tables, func(t *Type) bool { return !c.mayBe(t, head) })
}

// mayBe reports whether a type admits the keys of the table whose head was just read, and the
// first token of each member. So a field such as kind chooses among the records of a union.
func (c *dateConverter) mayBe(t *Type, head value.Token) bool {
	r := c.r
	for i := 0; i < head.Len && c.steps >= 0; i++ {
		n := t.partFor(nextKey(&r, head, i))
		member := r
		first, _ := member.Next()
		_, isDate := parseDate(first)
		fits := n >= 0 && (t.parts[n].beginsWith(first) || isDate && t.parts[n].IsTime())
		if !fits && first.Kind != value.Nil {
			return false
		}
		_ = r.Skip() // the value is valid
		c.steps -= 1 + r.Pos() - member.Pos()
	}
	return true
}

// nextKey returns the key of member i of a table.
func nextKey(r *value.Reader, head value.Token, i int) value.Token {
	key := value.Token{Kind: value.Number, Number: float64(i + 1)}
	if head.Kind == value.Map {
		key, _ = r.Next()
	}
	return key
}

// IsTime reports whether Time is an alternative of the type.
func (t *Type) IsTime() bool {
	if t.kind != named && t.kind != union {
		return false
	}
	return t.name == Time || slices.ContainsFunc(t.parts, (*Type).IsTime)
}

// parseDate returns the milliseconds since 1970 of a token that is a date.
func parseDate(token value.Token) (ms int64, ok bool) {
	text, years := token.Bytes, 0
	if len(text) == longDateBytes && (text[0] == '+' || text[0] == '-') {
		year, err := strconv.Atoi(string(text[:len("+002006")]))
		if err != nil {
			return 0, false
		}
		like := 2000 + year%400 // the calendar repeats after 400 years
		text, years = append([]byte(strconv.Itoa(like)), text[len("+002006"):]...), year-like
	}
	if token.Kind != value.String || len(text) != len(dateLayout) {
		return 0, false
	}
	at, err := time.Parse(dateLayout, string(text))
	return at.AddDate(years, 0, 0).UnixMilli(), err == nil
}
