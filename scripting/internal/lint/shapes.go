package lint

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"github.com/yuin/gopher-lua/ast"
)

// The keys of shape.fields that are no names. A literal number in brackets is another.
const (
	element = "[]"  // the fields of a table whose keys are not literal strings
	anyKey  = "[*]" // the values that pairs returns
)

func isNamed(key string) bool { return !strings.HasPrefix(key, "[") }

// shape records what the script puts into one place: a constructor, the rows of a collection, or a
// field of these. It says nothing about the order of events.
type shape struct {
	parent *shape // of a field
	key    string // of a field, in parent.fields
	name   string // the key, or element for a number

	// shared, if it is not nil, is the place whose contents this one has. Only origins tell the two
	// apart.
	shared *shape

	fields  map[string]*shape
	writes  []write  // to its named fields
	sources []*shape // the tables that are put here
	texts   []string // the literal strings that are put here

	functions facts // those that are put here so far; there may be more

	isStored    bool // it is that of a collection
	isOpen      bool // any value may be here
	hasAnyText  bool // any string may be here
	hasComputed bool // it has fields with keys that are not known

	// A table that a node makes, such as a request, has the fields of a sample.
	sample map[string]any
	what   string // for messages

	// For origins.
	values     facts     // all that is put here
	made       site      // of a constructor
	declared   *declared // the type of a shape without a parent
	isRow      bool      // declared is that of rows
	keepsNulls bool      // it is the result of json.keep_nulls for values

	contents *contents
}

// write is a field of a constructor, or an assignment to a field.
type write struct {
	site           // of the constructor or the statement
	name           string
	key            any // the node that names it
	value          ast.Expr
	tables, values facts
}

// field returns the shape of a field.
func (s *shape) field(name string) *shape {
	if s.fields[name] == nil {
		if s.fields == nil {
			s.fields = map[string]*shape{}
		}
		s.fields[name] = &shape{parent: s, key: name, name: name, isOpen: name == anyKey}
		if s.shared != nil {
			s.fields[name].shared = s.shared.field(name)
		}
	}
	return s.fields[name]
}

// child is field for any key. All numbers share the contents of element.
func (s *shape) child(key string) *shape {
	if isNamed(key) || key == element || key == anyKey {
		return s.field(key)
	}
	if all := s.field(element); s.fields[key] == nil {
		s.fields[key] = all.share(&shape{parent: s, key: key, name: element})
	}
	return s.fields[key]
}

// share gives a new shape the contents of a place, and returns it.
func (s *shape) share(other *shape) *shape {
	other.shared = cmp.Or(s.shared, s)
	other.shared.sources = append(other.shared.sources, other)
	return other
}

// put records that a place gets a value.
func (s *shape) put(values facts) {
	s.values = append(s.values, values...)
	for _, f := range values {
		if f.kind == functionKind {
			s.functions = s.functions.or(facts{f})
		}
		switch {
		case f.isLiteral():
			s.texts = append(s.texts, f.value.Text())
		case f.kind == textKind:
			s.hasAnyText = true
		case f.kind != tableKind || f.shape.sample != nil:
			s.isOpen = true
		case !slices.Contains(s.sources, f.shape):
			s.sources = append(s.sources, f.shape)
		}
	}
}

// contents is all that may be in a place.
type contents struct {
	shapes       []*shape // the place itself, and those whose values get there
	names, texts map[string]bool

	isStored, isOpen, hasAnyText, hasComputed bool // as in shape
}

// resolve returns the contents of a place, once all writes are recorded.
func (s *shape) resolve() *contents {
	if s.shared != nil {
		return s.shared.resolve()
	}
	if s.contents != nil {
		return s.contents
	}
	s.contents = &contents{isOpen: true} // for a table that is within itself
	c := &contents{names: map[string]bool{}, texts: map[string]bool{}}
	seen := map[*shape]bool{}
	for open := []*shape{s}; len(open) > 0; open = open[1:] {
		if at := open[0]; at != nil && !seen[at] {
			seen[at] = true
			open = append(append(open, at.shared), c.add(at)...)
		}
	}
	s.contents = c
	return c
}

// add adds what was put into a place itself, and returns the places whose values get there.
func (c *contents) add(s *shape) []*shape {
	c.shapes = append(c.shapes, s)
	c.isStored, c.isOpen = c.isStored || s.isStored, c.isOpen || s.isOpen || s.sample != nil
	c.hasAnyText, c.hasComputed = c.hasAnyText || s.hasAnyText, c.hasComputed || s.hasComputed
	for _, w := range s.writes {
		c.names[w.name] = true
	}
	for _, text := range s.texts {
		c.texts[text] = true
	}
	if s.parent == nil || s.shared != nil {
		return s.sources
	}
	outer, more := s.parent.resolve(), slices.Clone(s.sources)
	c.isStored = c.isStored || outer.isStored
	c.isOpen = c.isOpen || outer.isOpen || outer.hasComputed && s.name != element
	for _, table := range outer.shapes {
		more = append(more, table.fields[s.name])
	}
	return more
}

func sortedKeys[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
