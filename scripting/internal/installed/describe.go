package installed

import (
	"encoding/hex"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// catalogue is the description of a script in the forms that requests need. It is not modified.
type catalogue struct {
	functions [script.Query + 1]map[string]core.Function
	names     *valuetype.Names // those in functions
	answer    core.Result      // the answer to @describe
}

// catalogue describes the script once; s is any of its interpreters.
func (i *Script) catalogue(s *script.Script) *catalogue {
	c := &i.listed
	i.catalogued.Do(func() {
		d := i.describedBy(s)
		c.names = valuetype.NamesOf(d.Named)
		c.functions = [...]map[string]core.Function{script.Command: {}, script.Query: {}}
		for _, f := range d.Functions {
			kind := script.Command
			if f.IsQuery {
				kind = script.Query
			}
			c.functions[kind][f.Name] = f
		}
		text, err := json.Marshal(d)
		c.answer.Value = value.AppendString(nil, text)
		if err != nil {
			c.answer = script.Failed(script.Error, err.Error())
		}
	})
	return c
}

// Described returns the answer to the query @describe; s is any interpreter of the script.
func (i *Script) Described(s *script.Script) core.Result { return i.catalogue(s).answer }

// Description describes the script.
func (i *Script) Description() core.Description {
	s, err := i.Acquire()
	if err != nil {
		return core.Description{}
	}
	defer i.Release(s)
	return i.describedBy(s)
}

func (i *Script) describedBy(s *script.Script) core.Description {
	r := newDescriber(s, i.Text)
	d := r.describe()
	if s.Rules.EnforcedTypes {
		r.addNamed(&d)
	} else {
		r.addTimes(&d)
	}
	if i.program != nil {
		d.Language, d.Installed = i.Language, i.Index
	}
	return d
}

// describeScript describes a loaded script, and returns the annotations that it cannot use.
func describeScript(s *script.Script, text []byte) (core.Description, []*bundle.ScriptError) {
	r := newDescriber(s, text)
	d := r.describe()
	return d, r.problems
}

func newDescriber(s *script.Script, text []byte) *describer {
	sources, _ := bundle.Unbundle(text) // it was loaded
	return &describer{script: s, sources: sources, files: map[string]comments.File{},
		known: map[declaration]annotated{}}
}

func (r *describer) describe() core.Description {
	s := r.script
	d := core.Description{Name: s.Name, Version: s.Version, Doc: r.file("").Header(),
		ChecksTypes: comments.ChecksArguments(&s.Rules, fileOf(r.sources, ""))}
	for _, name := range slices.Sorted(maps.Keys(s.Commands)) {
		d.Functions = append(d.Functions, r.function(script.Command, name, s.Commands[name]))
	}
	for _, name := range slices.Sorted(maps.Keys(s.Queries)) {
		d.Functions = append(d.Functions, r.function(script.Query, name, s.Queries[name]))
	}
	for _, pattern := range slices.Sorted(maps.Keys(s.Routes.ByPattern)) {
		d.Routes = append(d.Routes, r.route(s.Routes.ByPattern[pattern]))
	}
	return d
}

// describer describes functions. It reads each declaration once, because a loop can give one
// function thousands of names.
type describer struct {
	script   *script.Script
	sources  []bundle.File
	files    map[string]comments.File
	known    map[declaration]annotated
	problems []*bundle.ScriptError
	declared *comments.Declarations // see the method declarations
	enforced *enforcedTypes         // see the method class

	resolving *valuetype.Names // the names that types may use; nil for a description
}

// declaration is what the interpreter knows of the source of a function.
type declaration struct {
	script.Signature
	file, parameters string
	line             int
}

// annotated is a function with the types in its comment.
type annotated struct {
	core.Function
	typed *comments.Typed // nil without lua.Rules.EnforcedTypes
}

func (r *describer) function(kind script.Kind, name string, g script.Signature) core.Function {
	return r.annotated(kind, name, g).Function
}

func (r *describer) annotated(kind script.Kind, name string, g script.Signature) annotated {
	file, line, names := r.script.Declared(kind, name)
	key := declaration{g, file, strings.Join(names, ","), line}
	f, ok := r.known[key]
	if !ok {
		f.Name, f.Parameters, f.IsVariadic, f.File, f.Line = name, names, g.Variadic, file, line
		f.typed = r.annotate(&f.Function)
		r.known[key] = f
	}
	f.Name, f.IsQuery = name, kind == script.Query
	return f
}

// annotate reads the comment above a function, and records its problems.
func (r *describer) annotate(f *core.Function) *comments.Typed {
	lines := r.file(f.File)
	if r.script.Rules.EnforcedTypes { // BindTypes reports the problems of parameters
		typed := lines.AnnotateTyped(r.names(), f)
		for _, p := range typed.OfResults {
			r.problems = append(r.problems, unknownType(f.File, p.Line, p.Message))
		}
		return &typed
	}
	for _, p := range lines.AnnotateWith(r.resolving, f) {
		if message := lines.Explain(r.names(), *f, p, r.isChecked); message != "" {
			r.problems = append(r.problems, bundle.Warn("ignored-annotation", f.File, p.Line, message))
		}
	}
	return nil
}

// unknownType returns the warning about a type that cannot be read, and would not be enforced.
func unknownType(file string, line int, why string) *bundle.ScriptError {
	return bundle.Warn("unknown-type", file, line, "the annotation is ignored: "+why)
}

func (r *describer) route(spec *names.RouteSpec) core.Route {
	var f core.Function
	f.File, f.Line, f.Parameters = r.script.Declared(script.Route, spec.Pattern)
	r.file(f.File).Annotate(&f) // the types of a route are for editors alone
	return core.Route{Pattern: spec.Pattern, IsQuery: spec.IsQuery(), Webhook: spec.Webhook,
		Headers: slices.Clone(spec.Headers), File: f.File, Line: f.Line, Doc: f.Doc}
}

func (r *describer) names() *valuetype.Names { return r.declarations().Names }

// declarations returns the classes and aliases of the script, which it reads on first use.
func (r *describer) declarations() *comments.Declarations {
	if r.declared == nil {
		r.declared = comments.DeclareIn(&r.script.Rules, r.sources)
	}
	return r.declared
}

func (r *describer) file(name string) comments.File {
	if r.files[name] == nil {
		r.files[name] = comments.Split(fileOf(r.sources, name))
	}
	return r.files[name]
}

// fileOf returns the source of a module, or of the script itself.
func fileOf(files []bundle.File, name string) []byte {
	if len(files) == 0 {
		return nil
	}
	for _, f := range files[1:] {
		if f.Module+".lua" == name {
			return f.Text
		}
	}
	return files[0].Text
}

// Summary returns the fields with which results identify the script.
func (i *Script) Summary() map[string]any {
	return map[string]any{
		"name": i.Name, "version": i.Version, "hash": hex.EncodeToString(i.Hash[:]),
		"index": uint64(i.Index),
	}
}
