package installed

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// BindTypes gives a script that has loaded with a main file of that name the types of its rows and,
// with lua.Rules.EnforcedTypes, of its arguments. It returns warnings about the annotations that it
// ignores, and an error for each that it would have to enforce and cannot read.
func BindTypes(s *script.Script, file string, text []byte) ([]*bundle.ScriptError, error) {
	warnings, refusals := bindRowTypes(s, file, text)
	if s.Rules.EnforcedTypes {
		b := parameterBinder{describer: newDescriber(s, text), main: file,
			bound: map[*comments.Typed]*script.ArgumentTypes{}}
		if comments.ChecksArguments(&s.Rules, fileOf(b.sources, "")) {
			b.bind(script.Command, s.Commands)
			b.bind(script.Query, s.Queries)
			b.bind(script.Command, s.Internal)
		}
		refusals = append(refusals, b.refusals...)
		s.EnforceTypes()
	}
	return warnings, bundle.Join(refusals)
}

// parameterBinder finds the types of the arguments of each function.
type parameterBinder struct {
	*describer
	main     string
	bound    map[*comments.Typed]*script.ArgumentTypes
	compiler rowtype.Compiler
	walk     comments.Walk // the mistakes in a class are reported for the first function with it
	refusals []*bundle.ScriptError
}

// bind sets script.Signature.Types of functions.
func (b *parameterBinder) bind(kind script.Kind, functions map[string]script.Signature) {
	for _, name := range slices.Sorted(maps.Keys(functions)) {
		g := functions[name]
		f := b.annotated(kind, name, g)
		if _, ok := b.bound[f.typed]; !ok {
			b.bound[f.typed] = b.typesOf(f)
		}
		g.Types = b.bound[f.typed]
		functions[name] = g
	}
}

// typesOf returns nil for a function that takes any arguments.
func (b *parameterBinder) typesOf(f annotated) *script.ArgumentTypes {
	for _, p := range f.typed.Problems {
		b.refuse(f.Name, f.File, p)
	}
	p := rowtype.Parameters{Names: f.Parameters, IsVariadic: f.IsVariadic}
	for i, name := range f.Parameters {
		if t := b.compile(f, name); t != nil {
			p.Types = append(append(p.Types, make([]*rowtype.Type, i-len(p.Types))...), t)
		}
	}
	if p.Rest = b.compile(f, comments.Rest); p.Rest == nil && p.Types == nil {
		return nil
	}
	f.Name = ""
	return &script.ArgumentTypes{Parameters: p, Usage: f.Signature()}
}

// compile returns nil for a parameter that takes any value.
func (b *parameterBinder) compile(f annotated, parameter string) *rowtype.Type {
	declared := f.typed.Types[parameter]
	if declared == nil {
		return nil
	}
	for _, named := range b.walk.Names(declared) {
		for _, p := range b.declarations().Ignored[named.String()] {
			b.refuse(f.Name, moduleFile(b.main, p.Module), p.Problem)
		}
	}
	t, err := b.compiler.Compile(declared)
	if err != nil {
		b.refuse(f.Name, f.File, comments.Problem{Line: f.Line, Message: err.Error()})
	}
	if err != nil || t.IsAny() {
		return nil
	}
	return t
}

func (b *parameterBinder) refuse(function, file string, p comments.Problem) {
	b.refusals = append(b.refusals, &bundle.ScriptError{File: file, Line: p.Line,
		Message: fmt.Sprintf("the arguments of %s cannot be checked: %s", function, p.Message)})
}

// signatures are the functions of a script with script.Signature.Types. Interpreters share them.
type signatures struct {
	commands, queries, internal map[string]script.Signature
	maxSteps                    int
}

// signaturesOf returns nil if no function of a script has types.
func signaturesOf(s *script.Script) *signatures {
	for _, functions := range []map[string]script.Signature{s.Commands, s.Queries, s.Internal} {
		for _, g := range functions {
			if g.Types != nil {
				return &signatures{s.Commands, s.Queries, s.Internal, int(s.Limits().Steps)}
			}
		}
	}
	return nil
}

// admit returns a failure if a function that a command runs would refuse its arguments, and counts
// that in r. So a wrong call takes no room in the log, and no part of a wrong batch runs.
func (all *signatures) admit(r *stats.Recorder, command []byte) *core.Failure {
	for f := range calls.Functions(command, false) {
		kind, functions := script.Command, all.commands
		if f.IsQuery {
			kind, functions = script.Query, all.queries
		}
		if t := functions[string(f.Name)].Types; t != nil {
			if problem := all.check(t, f); problem != "" {
				countRejection(r, kind, f.Call)
				return script.Failed(script.BadArguments, problem).Failure
			}
		}
	}
	return nil
}

// check leaves it to the script to refuse a call that cannot be opened or bound.
func (all *signatures) check(t *script.ArgumentTypes, f calls.Function) (problem string) {
	c, err := script.OpenCallOf(f.Call, batch.MaxArguments)
	if calls.IsReserved(c.Name) {
		named, _ := byname.Decode(f.Call)
		plain, _ := named.Bind(t.Names)
		c, err = script.OpenCallOf(plain, batch.MaxArguments)
	}
	if err == nil && len(c.Name) > 0 {
		_, problem = t.Check(script.Text(c.Name), c.R, 0, c.Arguments, all.maxSteps)
	}
	return problem
}

// addNamed sets core.Description.Named and, if a time is among them, core.Function.Declared.
func (r *describer) addNamed(d *core.Description) {
	named, isWalked := map[string]string{}, map[string]bool{"": true}
	var walk comments.Walk
	for _, f := range d.Functions {
		for _, a := range append(slices.Clip(f.Annotations), f.Result) {
			if isWalked[a.Type] {
				continue
			}
			isWalked[a.Type] = true
			for _, t := range walk.Names(r.names().OrAny(a.Type)) {
				named[t.String()], d.Named = t.Shape().Definition.String(), named
			}
		}
	}
	for i := 0; i < len(d.Functions) && named[valuetype.Time] != ""; i++ {
		f := &d.Functions[i]
		f.Declared = map[string]string{}
		for n, a := range f.Annotations {
			if a.Type != "" {
				f.Declared[f.Parameters[n]] = a.Type
			}
		}
	}
}
