package definitions

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Script has the functions of a script with all their types, including those that use classes and
// aliases, which descriptions lack before version 13 of the language.
type Script struct {
	Name, Doc string
	Functions []Function
	Named     []*valuetype.Type // the classes and aliases that the functions use, sorted by name
	Warnings  []string          // file:line: message, for each of their annotations that is ignored

	// KeepsNulls says that an optional field of a result may also be null. Before version 13 of the
	// language, that needs json.keep_nulls or json.with_nulls.
	KeepsNulls bool
}

var usesNulls = quote.Pattern(`[.'"](keep|with)_nulls\b`)

// Function is a command or a query. What has no annotation has the type any.
type Function struct {
	core.Function
	Types   []*valuetype.Type // one for each parameter
	Returns *valuetype.Type
}

// Typed reads the types of the script that d describes. name and text are those of its source.
func Typed(name string, text []byte, d core.Description) (Script, error) {
	sources, err := bundle.Unbundle(text)
	if err != nil {
		return Script{}, err
	}
	keepsNulls := lua.RulesOf(d.Language).WholeDocuments || usesNulls().Match(text)
	r := reader{Script: Script{Name: d.Name, Doc: d.Doc, KeepsNulls: keepsNulls},
		main: name, declared: comments.Declare(sources), files: map[string]comments.File{}}
	for _, source := range sources {
		r.files[r.fileName(source.Module)] = comments.Split(source.Text)
	}
	for _, f := range d.Functions {
		r.add(f)
	}
	slices.SortFunc(r.Named, func(a, b *valuetype.Type) int {
		return cmp.Compare(a.String(), b.String())
	})
	return r.Script, nil
}

// reader fills a Script.
type reader struct {
	Script
	main     string // the name of the main file
	declared *comments.Declarations
	files    map[string]comments.File
}

func (r *reader) add(described core.Function) {
	f := Function{Function: described}
	f.Result = core.Annotation{}
	file := f.File
	if r.files[file] == nil { // a machine names its main file after the script
		file = r.main
	}
	typed := r.files[file].AnnotateTyped(r.declared.Names, &f.Function)
	for _, p := range append(typed.Problems, typed.OfResults...) {
		r.warn(file, p)
	}
	for i := range f.Parameters {
		f.Types = append(f.Types, r.typeOf(f.Annotation(i)))
	}
	f.Returns = r.typeOf(f.Result)
	r.Functions = append(r.Functions, f)
}

func (r *reader) typeOf(a core.Annotation) *valuetype.Type {
	t := r.declared.Names.OrAny(a.Type)
	r.use(t)
	return t
}

// use adds the names in a type to Named.
func (r *reader) use(t *valuetype.Type) {
	if t == nil || slices.Contains(r.Named, t) {
		return
	}
	s := t.Shape()
	if s.Name != "" {
		r.Named = append(r.Named, t)
		for _, p := range r.declared.Ignored[s.Name] {
			r.warn(r.fileName(p.Module), p.Problem)
		}
	}
	for _, part := range append(append(s.Alternatives, s.Tuple...), s.Key, s.Element, s.Definition) {
		r.use(part)
	}
	for _, f := range s.Fields {
		r.use(f.Type)
	}
}

func (r *reader) warn(file string, p comments.Problem) {
	text := fmt.Sprintf("%s:%d: the annotation is ignored: %s", file, p.Line, p.Message)
	if !slices.Contains(r.Warnings, text) {
		r.Warnings = append(r.Warnings, text)
	}
}

func (r *reader) fileName(module string) string {
	if module == "" {
		return r.main
	}
	return module + ".lua"
}
