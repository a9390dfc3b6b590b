// Package rowtype checks encoded values against declared types, including classes and aliases, for
// rows and arguments. Package comments finds the types.
//
// The verdicts, messages and steps of Check are part of version 11 of the language, those of Kept
// of version 12, and those of Parameters of version 13. Changing any needs a switch in lua.Rules.
package rowtype

import (
	"fmt"
	"strconv"

	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// MaxAlternatives bounds the alternatives of all types of a Compiler together, counting those of an
// alias at each use in a union.
const MaxAlternatives = 1 << 18

// Type is a type in the form that Check needs. It is immutable.
type Type struct {
	Declared *valuetype.Type

	admits    kinds
	literals  map[string]bool
	constants map[float64]bool
	tables    []*table
}

// kinds is a set of values that a type admits without further conditions.
type kinds uint8

const (
	null kinds = 1 << iota
	truth
	falsehood
	integers
	numbers // except NaN
	texts
	allTables
	nan

	everything = ^kinds(0)
)

var basicKinds = map[string]kinds{
	"any": everything, "nil": null, "boolean": truth | falsehood, "integer": integers,
	"number": integers | numbers, "string": texts, "table": allTables,
}

// table is an alternative that describes the contents of a table: a list, a tuple, or else fields
// and keyed values.
type table struct {
	element *Type
	tuple   []*Type

	fields   []field
	byName   map[string]int // the indexes of fields
	required int            // the number of fields that are not optional
	keyed    []keyed        // for the keys that name no field
}

type field struct {
	name string
	*Type
}

type keyed struct{ key, value *Type }

func (t *Type) isOptional() bool { return t.admits&null != 0 }

// Compiler compiles the types of one script, each once. The zero value is ready.
type Compiler struct {
	types        map[*valuetype.Type]*Type
	tables       map[*valuetype.Type]*table
	unfilled     []*valuetype.Type // keys of tables
	alternatives int
}

// Compile returns the Type for a declared type. After an error, it fails for every type.
func (c *Compiler) Compile(declared *valuetype.Type) (*Type, error) {
	if c.types == nil {
		c.types, c.tables = map[*valuetype.Type]*Type{}, map[*valuetype.Type]*table{}
	}
	t := c.typeOf(declared)
	for len(c.unfilled) > 0 {
		next := c.unfilled[0]
		c.unfilled = c.unfilled[1:]
		c.fill(c.tables[next], next.Shape())
	}
	if c.alternatives > MaxAlternatives {
		return nil, fmt.Errorf("the types of rows have more than %d parts together", MaxAlternatives)
	}
	return t, nil
}

// typeOf returns a type whose tables may be unfilled.
func (c *Compiler) typeOf(declared *valuetype.Type) *Type {
	if t := c.types[declared]; t != nil {
		return t
	}
	t := &Type{Declared: declared}
	c.types[declared] = t
	if c.alternatives > MaxAlternatives {
		return t
	}
	for _, part := range declared.Resolved() {
		c.alternatives++
		if known := c.tables[part]; known != nil {
			t.tables = append(t.tables, known)
		} else if !t.addScalar(part.Shape()) {
			c.tables[part], c.unfilled = &table{}, append(c.unfilled, part)
			t.tables = append(t.tables, c.tables[part])
		}
	}
	return t
}

// addScalar adds an alternative, unless it describes the contents of a table.
func (t *Type) addScalar(s valuetype.Shape) bool {
	switch {
	case s.Basic != "" && s.Mixed == nil:
		t.admits |= basicKinds[s.Basic]
	case s.Constant == "true":
		t.admits |= truth
	case s.Constant == "false":
		t.admits |= falsehood
	case s.Constant != "":
		if t.constants == nil {
			t.constants = map[float64]bool{}
		}
		n, _ := strconv.ParseFloat(s.Constant, 64) // the parser has accepted an integer
		t.constants[n] = true
	case s.Literal != nil:
		if t.literals == nil {
			t.literals = map[string]bool{}
		}
		t.literals[*s.Literal] = true
	default:
		return false
	}
	return true
}

func (c *Compiler) fill(t *table, s valuetype.Shape) {
	fields := s.Fields
	switch {
	case s.Mixed != nil:
		fields = s.Mixed
	case s.Key != nil:
		fields = []valuetype.Field{{Key: s.Key, Type: s.Element}}
	case s.Element != nil:
		t.element = c.typeOf(s.Element)
	}
	for _, part := range s.Tuple {
		t.tuple = append(t.tuple, c.typeOf(part))
	}
	c.alternatives += len(fields)
	t.byName = make(map[string]int, len(fields))
	for _, f := range fields {
		switch i, isInherited := t.byName[f.Name]; {
		case f.Key != nil:
			t.keyed = append(t.keyed, keyed{c.typeOf(f.Key), c.typeOf(f.Type)})
		case isInherited:
			t.fields[i].Type = c.typeOf(f.Type)
		default:
			t.byName[f.Name] = len(t.fields)
			t.fields = append(t.fields, field{f.Name, c.typeOf(f.Type)})
		}
	}
	for _, f := range t.fields {
		if !f.isOptional() {
			t.required++
		}
	}
}
