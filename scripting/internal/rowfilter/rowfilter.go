// Package rowfilter tests stored rows against conditions that a person has typed. Conditions are
// data: no Lua is made of them. Nothing here is replicated.
package rowfilter

import (
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
)

// The limits of a filter.
const (
	MaxBytes      = 16 << 10 // of its JSON
	MaxConditions = 16
)

// The fields that are not part of the value. A field whose name begins with @ is written with a
// second one, as in JSON.
const (
	keyField     = "@key"
	valueField   = "@value" // the whole row
	expiresField = "@expires"
)

// Filter is a list of conditions, all of which must hold.
type Filter []condition

// Row is a stored row.
type Row struct {
	Key     string // of package state
	Value   []byte
	Expires []byte // an encoded time; empty: none, or not needed
}

type condition struct {
	field, operator, text string

	operand value.Token // the text as JSON, or else as a string
	folded  []byte      // the string that the text stands for, in lower case
	span    *[2]float64 // the numbers that the text stands for; nil: none
	test
}

var errSyntax = errors.New(`want a JSON list of conditions, such as [["total",">=","500"]]`)

// Parse reads a JSON list of [field, operator, text] or [field, operator, text, [first, last]]. An
// operator without an operand needs no text.
func Parse(text string) (Filter, error) {
	var list [][]json.RawMessage
	if json.Unmarshal([]byte(text), &list) != nil || list == nil {
		return nil, errSyntax
	}
	if len(list) > MaxConditions {
		return nil, fmt.Errorf("%d conditions, at most %d are allowed", len(list), MaxConditions)
	}
	f := make(Filter, len(list))
	for i, parts := range list {
		if err := f[i].parse(parts); err != nil {
			return nil, fmt.Errorf("condition %d: %w", i+1, err)
		}
	}
	return f, nil
}

func (c *condition) parse(parts []json.RawMessage) error {
	var span []float64
	targets := []any{&c.field, &c.operator, &c.text, &span}
	for i, part := range parts {
		if i == len(targets) || json.Unmarshal(part, targets[i]) != nil {
			return errors.New("want a field, an operator and a text, all as strings")
		}
	}
	at := slices.IndexFunc(tests, func(t test) bool { return t.name == c.operator })
	switch {
	case c.field == "":
		return errors.New("the field is empty")
	case c.field[0] == '@' && !strings.HasPrefix(c.field, "@@") &&
		!slices.Contains([]string{keyField, valueField, expiresField}, c.field):
		return fmt.Errorf("%.64q is none of %s, %s and %s; write @@ for a name that begins with @",
			c.field, keyField, valueField, expiresField)
	case at < 0:
		return fmt.Errorf("there is no operator %.64q; there is %s", c.operator, operators())
	case tests[at].hasOperand && c.text == "":
		return fmt.Errorf(`%s needs a value; write "" for the empty string`, c.operator)
	case !tests[at].hasOperand && c.text != "":
		return fmt.Errorf("%s takes no value", c.operator)
	case span != nil && len(span) != 2:
		return errors.New("the optional fourth element is a range, and must be a list of two " +
			"numbers, such as [1,5]")
	}
	c.test = tests[at]
	c.readOperand(span)
	return nil
}

func (c *condition) readOperand(span []float64) {
	c.operand = value.Token{Kind: value.String, Bytes: []byte(c.text)}
	c.folded = fold(c.operand.Bytes)
	if encoded, err := jsonvalue.Literal(nil, c.operand.Bytes); err == nil {
		r := value.NewReader(encoded)
		c.operand, _ = r.Next() // it was just encoded
	}
	if c.operand.Kind == value.String {
		c.folded = fold(c.operand.Bytes)
	}
	if span != nil {
		c.span = (*[2]float64)(span)
	} else if c.operand.Kind == value.Number {
		c.span = &[2]float64{c.operand.Number, c.operand.Number}
	}
}

// Passes reports whether a row meets all conditions.
func (f Filter) Passes(row Row) bool {
	for i := range f {
		if c := &f[i]; c.isFoundIn(row) == c.isNegated {
			return false
		}
	}
	return true
}

// NeedsExpiry reports whether Passes reads Row.Expires.
func (f Filter) NeedsExpiry() bool {
	return slices.ContainsFunc(f, func(c condition) bool { return c.field == expiresField })
}

// Fixes returns a text if only rows pass whose field of this name has a reading of that text, or
// is a list with one. The readings are the text itself, and its JSON.
func (f Filter) Fixes(name string) (text string, ok bool) {
	if strings.ContainsAny(name, ".@") || strings.Trim(name, "-0123456789") == "" {
		return "", false // as a path, the name also stands for other values
	}
	for _, c := range f {
		isNumber := c.operand.Kind == value.Number
		isExact := c.span == nil || isNumber && *c.span == [2]float64{c.operand.Number, c.operand.Number}
		if c.field == name && c.operator == "=" && c.operand.Kind != value.Nil && isExact {
			return c.text, true
		}
	}
	return "", false
}

// Field returns the first token of a field of a row as an index has it, and a reader behind that.
func Field(row []byte, name string) (value.Token, value.Reader) {
	r := value.NewReader(row)
	t, _ := r.Next() // what is stored has been checked
	if t.Kind == value.Map {
		t, _ = r.Field(t.Len, name)
	} else if name != state.ByValue {
		t = value.Token{}
	}
	return t, r
}
