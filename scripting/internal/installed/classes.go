package installed

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// enforcedTypes decides which annotations of parameters are checked although valuetype.Parse cannot
// read them: those whose classes and aliases all belong to checked maps. A script without such a
// map has none, since nodes have always accepted any value for them.
type enforcedTypes struct {
	names    map[string]bool          // nil: the script has no checked map
	byText   map[string]*rowtype.Type // nil for a type that is not enforced
	resolved map[declaration][]core.Annotation
	compiler rowtype.Compiler
}

func (r *describer) enforcedTypes() *enforcedTypes {
	if r.enforced != nil {
		return r.enforced
	}
	r.enforced = &enforcedTypes{
		byText: map[string]*rowtype.Type{}, resolved: map[declaration][]core.Annotation{},
	}
	var rows []*valuetype.Type
	for number, c := range r.script.Collections {
		if t := r.script.RowType(number); t != nil && c.IsChecked {
			rows = append(rows, t.Declared)
		}
	}
	if rows != nil {
		r.enforced.names = map[string]bool{valuetype.Time: true}
	}
	for _, named := range comments.NamesIn(rows...) {
		r.enforced.names[named.String()] = true
	}
	return r.enforced
}

// class returns the type of an annotation if it is enforced, and otherwise nil.
func (r *describer) class(text string) *rowtype.Type {
	e := r.enforcedTypes()
	t, isKnown := e.byText[text]
	if isKnown || e.names == nil || text == "" {
		return t
	}
	declared := r.names().OrAny(text)
	isForeign := func(named *valuetype.Type) bool { return !e.names[named.String()] }
	walk := comments.Walk{IsShallow: true} // names has all that its classes use
	if !slices.ContainsFunc(walk.Names(declared), isForeign) {
		t, _ = e.compiler.Compile(declared) // Explain warns of a type that is not enforced
	}
	e.byText[text] = t
	return t
}

func (r *describer) isChecked(text string) bool { return r.class(text) != nil }

// classesOf returns the enforced type of each parameter of a described function, or nil. It adds
// their annotations to the function.
func (r *describer) classesOf(f *core.Function) (classes []*rowtype.Type) {
	if r.enforcedTypes().names == nil || f.Annotations == nil {
		return nil
	}
	resolved := r.resolve(*f)
	f.Annotations, classes = slices.Clone(f.Annotations), make([]*rowtype.Type, len(f.Annotations))
	for i, a := range f.Annotations {
		if a.Type == "" && r.isChecked(resolved[i].Type) {
			f.Annotations[i], classes[i] = resolved[i], r.class(resolved[i].Type)
		}
	}
	return classes
}

// resolve returns the annotations of a function with those that name classes. Like the method
// function, it reads each declaration once.
func (r *describer) resolve(f core.Function) []core.Annotation {
	key := declaration{file: f.File, parameters: strings.Join(f.Parameters, ","), line: f.Line}
	if _, ok := r.enforced.resolved[key]; !ok {
		r.file(f.File).AnnotateWith(r.names(), &f)
		r.enforced.resolved[key] = f.Annotations
	}
	return r.enforced.resolved[key]
}
