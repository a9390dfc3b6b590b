package rowtype

import (
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Misfit is why a value does not have a type.
type Misfit struct {
	path    string // such as .items[2].count; empty: the value itself
	problem string // such as: must be integer, got "x"
}

// Of describes the misfit of a variable, as in: order.count must be integer, got "x".
func (m *Misfit) Of(variable string) string { return variable + m.path + " " + m.problem }

// In describes the misfit of what a phrase names, as in: in the row, count must be integer.
func (m *Misfit) In(phrase string) string {
	if m.path == "" {
		return phrase + " " + m.problem
	}
	return "in " + phrase + ", " + strings.TrimPrefix(m.path, ".") + " " + m.problem
}

func tooCostly(limit int) *Misfit {
	return &Misfit{problem: fmt.Sprintf("takes more than %d steps to check", limit)}
}

// cause is a mismatch that has not been put into words, as another alternative may still fit.
type cause struct {
	fault fault
	path  []value.Token // the innermost key first
	got   value.Token   // the value, the key, or for missingField the head of the table
	want  *Type         // for wrongType

	table    *table       // for missingField
	contents value.Reader // likewise
}

type fault uint8

const (
	unreadable fault = iota
	wrongType
	unknownKey
	missingKey
	missingField
)

// The limits of the characters in a message.
const (
	maxShownText = 40
	maxShownType = 200
)

var identifier = quote.Pattern(`^[A-Za-z_]\w*$`)

// misfit puts the cause into words, and returns the steps of that.
func (c cause) misfit() (_ *Misfit, steps int) {
	m := &Misfit{}
	for _, key := range slices.Backward(c.path) {
		if len(key.Bytes) <= maxShownText && identifier().Match(key.Bytes) {
			m.path += "." + string(key.Bytes)
		} else {
			m.path += "[" + show(key) + "]"
		}
	}
	steps = 20 * (1 + len(c.path))
	switch c.fault {
	case unreadable:
		m.problem = fmt.Sprintf("is malformed, or has more than %d levels", value.MaxDepth)
	case wrongType:
		want := c.want.Declared.String()
		steps += len(want)
		m.problem = fmt.Sprintf("must be %.*s, got %s", maxShownType, want, show(c.got))
	case unknownKey:
		m.problem = "must not have the key " + show(c.got)
	case missingKey:
		m.problem = "must have the key " + show(c.got)
	case missingField:
		steps += len(c.table.fields)
		m.problem = "must have the key " + quoteText([]byte(c.firstMissing()))
	}
	return m, steps
}

// firstMissing returns the first required field that a valid table lacks.
func (c cause) firstMissing() string {
	has := make([]bool, len(c.table.fields))
	for i := 0; i < c.got.Len && c.got.Kind == value.Map; i++ {
		key, _ := c.contents.Next()
		if n, ok := c.table.byName[string(key.Bytes)]; ok && key.Kind == value.String {
			has[n] = true
		}
		_ = c.contents.Skip() // the checker has read the value
	}
	for i, f := range c.table.fields {
		if !has[i] && !f.isOptional() {
			return f.name
		}
	}
	return ""
}

// show formats a token for a message, of a string only the beginning.
func show(t value.Token) string {
	switch t.Kind {
	case value.Nil:
		return "null"
	case value.Bool:
		return strconv.FormatBool(t.Bool)
	case value.Number:
		return strconv.FormatFloat(t.Number, 'g', 16, 64)
	case value.String:
		return quoteText(t.Bytes)
	case value.Array:
		if t.Len > 0 {
			return "a list"
		}
	}
	return "a table"
}

// quoteText quotes the beginning of a string. strconv.Quote would depend on the tables of Unicode,
// which differ between versions of Go.
func quoteText(text []byte) string {
	beginning := text[:min(len(text), 4*maxShownText)]
	return fmt.Sprintf("%+.*q", maxShownText, beginning)
}
