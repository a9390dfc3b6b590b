package lint

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

const maxTypeName = 80 // characters of a type in a message

var (
	childClass = quote.Pattern(`(?m)^\s*---\s*@class\s+(?:\([\w, ]*\)\s*)?([\w.]+)\s*:`)

	// An editor adds the fields of a table to the class that is declared directly above it.
	tableClass = quote.Pattern(`(?m)^\s*---\s*@class\s+(?:\([\w, ]*\)\s*)?([\w.]+).*\n` +
		`(?:[ \t]*--.*\n)*[ \t]*(?:local\s+)?[\w.]+\s*=\s*(?:\{|setmetatable\b)`)
)

// declared is a type of an annotation, with its alternatives taken together.
type declared struct {
	name     string
	tables   []valuetype.Shape // the alternatives that describe the contents of a table
	fields   []string          // of those that are records
	literals []string

	hasAnyField bool // it admits tables with other fields
	hasAnyText  bool // it admits other strings
	isOptional  bool

	parts map[string]*declared // see declarations.part
}

// isRecord reports whether the type lists all fields that a table may have.
func (d *declared) isRecord() bool { return d != nil && !d.hasAnyField && len(d.fields) > 0 }

// isChoice reports whether the type lists all strings that a value may be.
func (d *declared) isChoice() bool { return d != nil && !d.hasAnyText && len(d.literals) > 0 }

// declarations has the classes and aliases of a script.
type declarations struct {
	all       *comments.Declarations
	isPartial map[string]bool // a class may have more fields than were read
	inherited map[string]bool // the fields of all classes that have a parent
	parsed    map[string]*declared
	single    map[*valuetype.Type]*declared // so that a recursive type has a finite number of parts
	work      int                           // see maxWork
}

// affords counts the work for some names, and reports whether that is within maxWork.
func (ds *declarations) affords(names int) bool {
	ds.work = min(ds.work+nameWork*names, maxWork+1)
	return ds.work <= maxWork
}

func newDeclarations(files []bundle.File) *declarations {
	all := comments.Declare(files)
	ds := &declarations{
		all: all, isPartial: map[string]bool{}, inherited: map[string]bool{},
		parsed: map[string]*declared{}, single: map[*valuetype.Type]*declared{},
	}
	for name, problems := range all.Ignored {
		ds.isPartial[name] = len(problems) > 0
	}
	for _, f := range files {
		for _, found := range tableClass().FindAllSubmatch(f.Text, -1) {
			ds.isPartial[string(found[1])] = true
		}
	}
	for _, f := range files {
		for _, found := range childClass().FindAllSubmatch(f.Text, -1) {
			for _, name := range ds.parse(string(found[1])).fields {
				ds.inherited[name] = true
			}
		}
	}
	return ds
}

// parse returns the type at the start of a text, or any.
func (ds *declarations) parse(text string) *declared {
	if ds.parsed[text] == nil {
		ds.parsed[text] = ds.union([]*valuetype.Type{ds.all.Names.OrAny(text)})
	}
	return ds.parsed[text]
}

func (ds *declarations) union(types []*valuetype.Type) *declared {
	if d := ds.single[types[0]]; d != nil && len(types) == 1 {
		return d
	}
	d, seen := &declared{parts: map[string]*declared{}}, map[*valuetype.Type]bool{}
	var names []string
	for _, t := range types {
		names = append(names, t.WithoutNil().String())
		ds.add(d, t, seen)
	}
	if d.name = strings.Join(slices.Compact(names), "|"); len(d.name) > maxTypeName {
		d.name = "the declared type"
	}
	if len(d.fields)+len(d.tables) > valuetype.MaxNamedParts {
		d = ds.parse("any")
	}
	if len(types) == 1 {
		ds.single[types[0]] = d
	}
	return d
}

// add adds the alternatives of a type.
func (ds *declarations) add(d *declared, t *valuetype.Type, seen map[*valuetype.Type]bool) {
	if seen[t] {
		return
	}
	seen[t] = true
	switch s := t.Shape(); {
	case s.Name != "":
		d.hasAnyField = d.hasAnyField || ds.isPartial[s.Name]
		ds.add(d, s.Definition, seen)
	case s.Alternatives != nil:
		for _, other := range s.Alternatives {
			ds.add(d, other, seen)
		}
	case s.Literal != nil:
		d.literals = append(d.literals, *s.Literal)
	case s.Basic == "any", s.Basic == "table":
		d.tables, d.hasAnyField = append(d.tables, s), true
		d.hasAnyText, d.isOptional = d.hasAnyText || s.Basic == "any", d.isOptional || s.Basic == "any"
	case s.Basic != "", s.Constant != "":
		d.hasAnyText, d.isOptional = d.hasAnyText || s.Basic == "string", d.isOptional || s.Basic == "nil"
	default:
		d.tables, d.hasAnyField = append(d.tables, s), d.hasAnyField || s.Key != nil
		for _, f := range s.Fields {
			d.fields = append(d.fields, f.Name)
		}
	}
}

// part returns the type under a key of shape.fields, or nil if no alternative has that.
func (ds *declarations) part(d *declared, key string) *declared {
	part, ok := d.parts[key]
	if !ok {
		var types []*valuetype.Type
		for _, table := range d.tables {
			if t := partOf(table, key); t != nil && !slices.Contains(types, t) {
				types = append(types, t)
			}
		}
		if slices.ContainsFunc(types, isAny) || ds.work > maxWork {
			part = ds.parse("any")
		} else if types != nil {
			part = ds.union(types)
		}
		if part != nil && len(types) > 1 { // recursive classes have no end of such unions
			ds.affords(len(types) + len(part.tables) + len(part.fields) + len(part.literals))
		}
		d.parts[key] = part
	}
	return part
}

func isAny(t *valuetype.Type) bool { return t.Shape().Basic == "any" }

func partOf(table valuetype.Shape, key string) *valuetype.Type {
	for _, f := range slices.Backward(slices.Concat(table.Fields, table.Mixed)) {
		if f.Key == nil && f.Name == key {
			return f.Type
		}
	}
	position, _ := strconv.Atoi(strings.Trim(key, "[]"))
	switch {
	case table.Key != nil:
		return table.Element
	case table.Basic == "" && isNamed(key):
		return nil
	case table.Element != nil:
		return table.Element
	case position >= 1 && position <= len(table.Tuple):
		return table.Tuple[position-1]
	}
	return valuetype.OrAny("")
}

// missing returns the required fields for which has is false, of the record that has the fewest.
func (d *declared) missing(has func(name string) bool) (fewest []string) {
	for i, table := range d.tables {
		var names []string
		for _, f := range table.Fields {
			if !f.Type.IsOptional() && !has(f.Name) {
				names = append(names, f.Name)
			}
		}
		if i == 0 || len(names) < len(fewest) {
			fewest = names
		}
	}
	return fewest
}
