package rowfilter

import (
	"bytes"
	"math"
	"strconv"
	"strings"
	"unicode/utf8"

	"github.com/tidelock-raft/tidelock/scripting/value"
)

// test is an operator.
type test struct {
	name       string
	holds      func(*condition, value.Token) bool
	hasOperand bool // it also tests the elements of a list
	isDeep     bool // it also tests the fields of a table
	isNegated  bool // a row passes if holds is true of no value
}

var tests = []test{
	{name: "=", holds: isEqual, hasOperand: true},
	{name: "!=", holds: isEqual, hasOperand: true, isNegated: true},
	{name: "<", holds: ordered(-1, -1), hasOperand: true},
	{name: "<=", holds: ordered(-1, 0), hasOperand: true},
	{name: ">", holds: ordered(1, 1), hasOperand: true},
	{name: ">=", holds: ordered(0, 1), hasOperand: true},
	{name: "contains", holds: inText(bytes.Contains), hasOperand: true, isDeep: true},
	{name: "lacks", holds: inText(bytes.Contains), hasOperand: true, isDeep: true, isNegated: true},
	{name: "begins", holds: inText(bytes.HasPrefix), hasOperand: true},
	{name: "set", holds: func(_ *condition, t value.Token) bool { return t.Kind != value.Nil }},
	{name: "null", holds: func(_ *condition, t value.Token) bool { return t.Kind == value.Nil }},
	{name: "missing", holds: func(*condition, value.Token) bool { return true }, isNegated: true},
}

func operators() string {
	var names []string
	for _, t := range tests {
		names = append(names, t.name)
	}
	return strings.Join(names, ", ")
}

// isEqual takes the text both as JSON and as it is: 7 finds the number and the string.
func isEqual(c *condition, t value.Token) bool {
	switch isSameKind := t.Kind == c.operand.Kind; t.Kind {
	case value.String:
		return string(t.Bytes) == c.text || isSameKind && bytes.Equal(t.Bytes, c.operand.Bytes)
	case value.Number:
		return c.span != nil && c.span[0] <= t.Number && t.Number <= c.span[1]
	case value.Bool:
		return isSameKind && t.Bool == c.operand.Bool
	case value.Nil:
		return isSameKind
	}
	return false
}

// ordered returns the test that compare gives a result from least to most.
func ordered(least, most int) func(*condition, value.Token) bool {
	return func(c *condition, t value.Token) bool {
		order, ok := c.compare(t)
		return ok && least <= order && order <= most
	}
}

// compare compares a value with the operand. If that is a number, so must a string be, as those of
// the library decimal are.
func (c *condition) compare(t value.Token) (order int, ok bool) {
	n := t.Number
	switch {
	case t.Kind == value.String && c.operand.Kind == value.String:
		return bytes.Compare(t.Bytes, c.operand.Bytes), true
	case c.span == nil:
		return 0, false
	case t.Kind == value.String && len(bytes.Trim(t.Bytes, "-.0123456789")) == 0:
		var err error
		if n, err = strconv.ParseFloat(string(t.Bytes), 64); err != nil {
			return 0, false
		}
	case t.Kind != value.Number:
		return 0, false
	}
	switch {
	case n < c.span[0]:
		return -1, true
	case n > c.span[1]:
		return 1, true
	}
	return 0, !math.IsNaN(n)
}

// inText returns a test of a string or the digits of a number, without regard to case.
func inText(has func(text, part []byte) bool) func(*condition, value.Token) bool {
	return func(c *condition, t value.Token) bool {
		if t.Kind == value.Number {
			return has(strconv.AppendFloat(nil, t.Number, 'f', -1, 64), c.folded)
		}
		return t.Kind == value.String && has(fold(t.Bytes), c.folded)
	}
}

// fold returns text in lower case. It keeps the bytes that are not UTF-8.
func fold(text []byte) []byte {
	var folded []byte
	for !utf8.Valid(text) {
		n := 0
		for r, size := utf8.DecodeRune(text); r != utf8.RuneError || size > 1; {
			n += size
			r, size = utf8.DecodeRune(text[n:])
		}
		folded, text = append(append(folded, bytes.ToLower(text[:n])...), text[n]), text[n+1:]
	}
	if folded == nil {
		return bytes.ToLower(text)
	}
	return append(folded, bytes.ToLower(text)...)
}
