// Package valuetype (not meant for users) implements the types with which scripts annotate
// parameters and results. It parses them, checks encoded values against them, and converts them to
// JSON Schema.
//
// The syntax is a subset of that of the Lua language server:
//
//	any nil boolean integer number string table
//	"red"                    this string
//	T?  A|B  (T)             T or nil; A or B
//	T[]                      an array
//	table<K, V>              a table with keys and values of these types
//	{ name: A, note?: B }    a table with these fields and no others
//
// Names.Parse also knows the classes and aliases of a script. Check does not look into those,
// because nodes accepted any value for such an annotation before they could read it.
package valuetype

import (
	"slices"
	"strings"
)

// Type is a parsed type. It is immutable.
type Type struct {
	kind  kind
	name  string   // of a basic or named type, or the text of a literal or constant
	parts []*Type  // element; key and value; alternatives; types of the fields; definition
	names []string // field names
	docs  []string // the comment of a named type, or none or one for each field
	mixed []Field  // see Shape.Mixed
}

type kind uint8

const (
	basic kind = iota
	literal
	array
	dictionary
	record
	union // its parts are no unions
	constant
	named
	tuple
)

// IsOptional reports whether nil has the type.
func (t *Type) IsOptional() bool {
	return t.is("nil") || t.is("any") ||
		(t.kind == union || t.kind == named) && slices.ContainsFunc(t.parts, (*Type).IsOptional)
}

// Literals returns the strings that the type lists.
func (t *Type) Literals() (list []string) {
	for _, part := range t.Resolved() {
		if part.kind == literal {
			list = append(list, part.name)
		}
	}
	return list
}

// IsText reports whether the type admits strings, and nothing else but nil.
func (t *Type) IsText() bool {
	parts := slices.DeleteFunc(t.Resolved(), func(p *Type) bool { return p.is("nil") })
	isOther := func(p *Type) bool { return p.kind != literal && !p.is("string") }
	return len(parts) > 0 && !slices.ContainsFunc(parts, isOther)
}

// String returns the type in the syntax of Parse.
func (t *Type) String() string {
	var list []string
	switch t.kind {
	case basic, constant, named:
		return t.name
	case literal:
		return quoteText(t.name)
	case array:
		if t.parts[0].kind == union {
			return "(" + t.parts[0].String() + ")[]"
		}
		return t.parts[0].String() + "[]"
	}
	for i, part := range t.parts {
		list = append(list, part.String())
		if t.kind == record {
			list[i] = fieldKey(t.names[i]) + ": " + list[i]
		}
	}
	switch {
	case t.kind == dictionary:
		return "table<" + strings.Join(list, ", ") + ">"
	case t.kind == tuple:
		return "[" + strings.Join(list, ", ") + "]"
	case t.kind == record:
		return "{ " + strings.Join(list, ", ") + " }"
	case len(list) == 2 && list[1] == "nil":
		return list[0] + "?"
	}
	return strings.Join(list, "|")
}

func quoteText(text string) string {
	if strings.Contains(text, `"`) {
		return "'" + text + "'"
	}
	return `"` + text + `"`
}

func fieldKey(name string) string {
	if name != "" && identifier().FindString(name) == name {
		return name
	}
	return "[" + quoteText(name) + "]"
}

// OrNil returns the type t?.
func (t *Type) OrNil() *Type {
	if t.IsOptional() {
		return t
	}
	return t.or(&Type{name: "nil"})
}

func (t *Type) or(other *Type) *Type {
	return &Type{kind: union, parts: slices.Concat(t.alternatives(), other.alternatives())}
}

func (t *Type) alternatives() []*Type {
	if t.kind == union {
		return t.parts
	}
	return []*Type{t}
}

func (t *Type) is(name string) bool { return t.kind == basic && t.name == name }
