package valuetype

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core/quote"
)

// MaxNamedParts is MaxParts for Names.Parse. It also bounds the fields of a class, and the
// alternatives of an alias, including those that come from other names.
const MaxNamedParts = 1024

// maxFields bounds the fields of all classes together, including inherited ones.
const maxFields = 1 << 16

var (
	dotted        = quote.Pattern(`^[A-Za-z_]\w*(\.\w+)*`)
	constantValue = quote.Pattern(`^(true|false|0|-?[1-9]\d{0,14})\b`)
)

// Names has the types that a script declares with ---@class and ---@alias. Declare all names, then
// define them, then call Close. After that it is immutable. A nil Names has only the syntax of
// Parse.
type Names struct {
	types  map[string]*Type // of the kind named; parts[0] is the definition
	order  []*Type
	fields int   // of all classes
	time   *Type // nil without AddRowTypes
}

// The names that AddRowTypes defines.
const (
	Time = "tidelock.Time" // milliseconds since 1970, an integer
	Page = "tidelock.Page" // Page<K, V> is { rows: [K, V][], cursor?: string }
)

// AddRowTypes makes Parse know tuples such as [integer, string], and the names Time and Page unless
// the script declares them. Call it before anything is parsed.
func (n *Names) AddRowTypes() {
	n.time = &Type{kind: named, name: Time, parts: []*Type{OrAny("integer")},
		docs: []string{"Milliseconds since 1970."}}
}

// Field is a field of a record. In a class, it may also stand for all keys of a type.
type Field struct {
	Name string
	Key  *Type // if it is not nil, there is no Name
	Type *Type
	Doc  string
}

// Declare adds a name, which stands for any until it is defined.
func (n *Names) Declare(name, doc string) error {
	switch {
	case slices.Contains(basicNames, name) || constantValue().MatchString(name):
		return fmt.Errorf("%s is a built-in type", name)
	case n.types[name] != nil:
		return fmt.Errorf("%s is declared twice", name)
	case n.types == nil:
		n.types = map[string]*Type{}
	}
	t := &Type{kind: named, name: name, parts: []*Type{OrAny("")}, docs: []string{doc}}
	n.types[name], n.order = t, append(n.order, t)
	return nil
}

// Parse is the function Parse with the declared names, integers, true, false, { [K]: V } and
// { ["any name"]: V }. A text that the function accepts has the same meaning.
func (n *Names) Parse(text string) (t *Type, rest string, err error) {
	if t, rest, err = Parse(text); err == nil || n == nil {
		return t, rest, err
	}
	return (&parser{rest: text, names: n}).parse()
}

// OrAny is the function OrAny in the syntax of n.Parse.
func (n *Names) OrAny(text string) *Type {
	if t, _, err := n.Parse(text); err == nil {
		return t
	}
	return &Type{name: "any"}
}

// DefineAlias defines a declared name as the union of at least one type.
func (n *Names) DefineAlias(name string, alternatives []*Type) {
	t := alternatives[0]
	if len(alternatives) > 1 {
		t = &Type{kind: union}
		for _, other := range alternatives {
			t.parts = append(t.parts, other.alternatives()...)
		}
	}
	n.types[name].parts[0] = t
}

// DefineClass defines a declared name as a record. Its fields replace those of its parents, which
// must be defined. A class without fields is its parent, or any table.
func (n *Names) DefineClass(name string, parents []*Type, fields []Field) error {
	if len(fields) == 0 && len(parents) < 2 {
		n.DefineAlias(name, append(parents, OrAny("table"))[:1])
		return nil
	}
	var all, mixed []Field // all has only a rough form of a parent with Shape.Mixed
	for _, parent := range parents {
		for i := 0; parent.kind == named && i < MaxNamedParts; i++ {
			parent = parent.parts[0]
		}
		inherited := parent.Shape().Fields
		if parent.kind == dictionary {
			inherited = []Field{{Key: parent.parts[0], Type: parent.parts[1]}}
		}
		all = append(all, inherited...)
		if parent.mixed != nil {
			inherited = parent.mixed
		}
		mixed = append(mixed, inherited[:min(len(inherited), MaxNamedParts-len(mixed))]...)
		if len(all) > MaxNamedParts || n.fields > maxFields {
			break
		}
	}
	if all = append(all, fields...); len(all) > MaxNamedParts {
		return fmt.Errorf("%s has more than %d fields", name, MaxNamedParts)
	}
	if n.fields += len(all); n.fields > maxFields {
		return fmt.Errorf("the classes have more than %d fields together", maxFields)
	}
	n.types[name].parts[0] = tableOf(all).withMixed(append(mixed, fields...))
	return nil
}

// withMixed sets Shape.Mixed of a new type, if its fields are of that kind.
func (t *Type) withMixed(fields []Field) *Type {
	if len(fields) > 1 && slices.ContainsFunc(fields, func(f Field) bool { return f.Key != nil }) {
		t.mixed = fields
	}
	return t
}

// tableOf returns a record, or a dictionary if a field stands for many keys.
func tableOf(fields []Field) *Type {
	if len(fields) == 1 && fields[0].Key != nil {
		return &Type{kind: dictionary, parts: []*Type{fields[0].Key, fields[0].Type}}
	}
	t := &Type{kind: record}
	for _, f := range fields {
		switch i := slices.Index(t.names, f.Name); {
		case f.Key != nil && f.Key.is("string"):
			return OrAny("table<string, any>")
		case f.Key != nil:
			return OrAny("table")
		case i >= 0:
			t.parts[i], t.docs[i] = f.Type, f.Doc
		default:
			t.names, t.parts = append(t.names, f.Name), append(t.parts, f.Type)
			t.docs = append(t.docs, f.Doc)
		}
	}
	if len(t.names) == 0 {
		return OrAny("table")
	}
	return t
}

// Close ends the definitions. An alias becomes any if it is one of its own alternatives, or has too
// many; Close returns the reasons by name.
func (n *Names) Close() map[string]error {
	errs := map[string]error{}
	sizes := map[*Type]int{} // the names and alternatives that a name stands for; 0: being counted
	var sizeOf func(t *Type) int
	sizeOf = func(t *Type) int {
		if t.kind != named {
			return 1
		}
		if size, ok := sizes[t]; ok {
			return size
		}
		sizes[t] = 0
		sum := 1
		for _, part := range t.parts[0].alternatives() {
			size := sizeOf(part)
			sum += size
			if size == 0 {
				errs[t.name] = fmt.Errorf("%s is defined by itself", t.name)
			} else if sum > MaxNamedParts {
				errs[t.name] = fmt.Errorf("%s has more than %d parts", t.name, MaxNamedParts)
			}
		}
		if errs[t.name] != nil {
			t.parts[0], sum = OrAny(""), 2
		}
		sizes[t] = sum
		return sum
	}
	for _, t := range n.order {
		sizeOf(t)
	}
	return errs
}

// ParseField parses what follows ---@field: a name or a key in brackets, a type, and a comment.
// After an error in the type, the field has its name and the type any.
func (n *Names) ParseField(text string) (f Field, err error) {
	p := &parser{rest: text, names: n}
	f, isOptional := p.fieldName()
	if p.err != nil {
		return Field{}, p.err
	}
	if f.Type, f.Doc, err = n.Parse(p.rest); err != nil {
		f.Type, f.Doc = OrAny(""), ""
	}
	if isOptional {
		f.Type = f.Type.or(&Type{name: "nil"})
	}
	return f, err
}

// extended parses a type that only Names.Parse knows, or returns nil.
func (p *parser) extended() *Type {
	if p.names == nil {
		return nil
	}
	if text := p.match(constantValue()); text != "" {
		return &Type{kind: constant, name: text}
	}
	if p.accept("{") {
		var fields []Field
		for more := true; more && !p.sees("}"); more = p.accept(",") {
			f, isOptional := p.fieldName()
			p.expect(":")
			f.Type = p.union()
			if isOptional {
				f.Type = f.Type.or(&Type{name: "nil"})
			}
			fields = append(fields, f)
		}
		p.expect("}")
		return tableOf(fields).withMixed(fields)
	}
	hasRowTypes := p.names.time != nil
	if hasRowTypes && p.accept("[") {
		return p.tuple()
	}
	start := p.rest
	name := p.match(dotted())
	if t := p.names.types[name]; t != nil {
		return t
	}
	switch {
	case hasRowTypes && name == Time:
		return p.names.time
	case hasRowTypes && name == Page:
		return p.page()
	}
	p.rest = start
	if name != "" && !slices.Contains(basicNames, name) {
		p.fail("unknown type %s; declare it with ---@class or ---@alias", name)
	}
	return nil
}

// tuple parses what follows the opening bracket.
func (p *parser) tuple() *Type {
	t := &Type{kind: tuple}
	for more := true; more; more = p.accept(",") {
		t.parts = append(t.parts, p.union())
	}
	p.expect("]")
	return t
}

// page parses what follows the name Page.
func (p *parser) page() *Type {
	row := &Type{kind: tuple}
	for _, before := range []string{"<", ","} {
		if !p.accept(before) {
			p.fail("%s needs the types of a key and a row, as in %[1]s<integer, Order>", Page)
		}
		row.parts = append(row.parts, p.union())
	}
	p.expect(">")
	return &Type{kind: record, names: []string{"rows", "cursor"},
		parts: []*Type{{kind: array, parts: []*Type{row}}, OrAny("string?")}}
}

func (p *parser) fieldName() (f Field, isOptional bool) {
	if !p.accept("[") {
		if f.Name = p.match(identifier()); f.Name == "" {
			p.fail("a field needs a name")
		}
		return f, p.accept("?")
	}
	if f.Key = p.union(); f.Key.kind == literal {
		f.Name, f.Key = f.Key.name, nil
	}
	p.expect("]")
	return f, p.accept("?")
}

func (p *parser) sees(token string) bool {
	ahead := *p
	return ahead.accept(token)
}
