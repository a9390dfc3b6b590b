package installed

import (
	"errors"
	"fmt"
	"math"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowtype"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// typeTable has the commands and the queries of a script without lua.Rules.EnforcedTypes, by name.
// A nil table accepts every call.
type typeTable [script.Query + 1]map[string]*typedFunction

// typedFunction is a function with the types of its parameters.
type typedFunction struct {
	core.Function
	types      []*valuetype.Type
	classes    []*rowtype.Type // by parameter; if one is not nil, it replaces that of types
	refusesNaN []bool          // by parameter; see lua.Rules.RefusesNaN
	dropsNulls bool            // it may be sent null in objects, and cannot see that
	maxSteps   int             // of checking a class, besides those for the size of the call
}

// keepNulls matches a use of json.keep_nulls. Any function of such a script may see the nulls in
// its arguments, so a null must have the declared type. Otherwise a caller could clear a field that
// the type of a patch leaves out.
var keepNulls = quote.Pattern(`[.'"]keep_nulls\b`)

// newTypeTable returns nil for a script without comments.Directive.
func newTypeTable(s *script.Script, text []byte) *typeTable {
	if files, _ := bundle.Unbundle(text); !comments.HasDirective(fileOf(files, "")) {
		return nil
	}
	table := &typeTable{{}, {}}
	parsed := map[string]*valuetype.Type{}
	keepsNulls := s.Rules.KeptNulls && keepNulls().Match(text)
	r := newDescriber(s, text)
	for _, f := range r.describe().Functions {
		typed, kind, signature := &typedFunction{Function: f}, script.Command, s.Commands[f.Name]
		if f.IsQuery {
			kind, signature = script.Query, s.Queries[f.Name]
		}
		typed.dropsNulls = s.Rules.KeptJSON && !signature.SeesNulls && !keepsNulls
		typed.classes, typed.maxSteps = r.classesOf(&typed.Function), int(s.Limits().Steps)
		for _, a := range typed.Annotations {
			if parsed[a.Type] == nil {
				parsed[a.Type] = valuetype.OrAny(a.Type)
			}
			typed.types = append(typed.types, parsed[a.Type])
			typed.refusesNaN = append(typed.refusesNaN,
				s.Rules.RefusesNaN && strings.Contains(a.Type, "number"))
		}
		table[kind][f.Name] = typed
	}
	return table
}

// attach makes an interpreter of the script check the arguments of queries.
func (t *typeTable) attach(s *script.Script) {
	if t == nil {
		return
	}
	s.CheckQuery = func(data []byte) *core.Failure {
		return t.check(s.Counter.Recorder(), script.Query, data)
	}
	for name := range s.Lookups { // which take any string without calling CheckQuery
		if key := t[script.Query][name].Annotation(0).Type; key != "" && key != "string" {
			delete(s.Lookups, name)
		}
	}
}

// checkCommand returns a failure if a function that a command runs gets arguments of other types.
func (t *typeTable) checkCommand(r *stats.Recorder, command []byte) *core.Failure {
	if t == nil {
		return nil
	}
	for f := range calls.Functions(command, false) {
		kind := script.Command
		if f.IsQuery {
			kind = script.Query
		}
		if t[kind][string(f.Name)] == nil {
			continue
		}
		if failure := t.check(r, kind, f.Call); failure != nil {
			return failure
		}
	}
	return nil
}

// check returns a failure if the arguments of a call, plain or by name, do not have their types.
// It counts the failure in r, which may be nil.
func (t *typeTable) check(r *stats.Recorder, kind script.Kind, data []byte) *core.Failure {
	if t == nil {
		return nil
	}
	if name, ok := byname.FunctionOf(data); ok && t[kind][string(name)] != nil {
		c, _ := byname.Decode(data) // the script refuses a call that cannot be bound
		data, _ = c.Bind(t[kind][string(name)].Parameters)
	}
	failure := checkCall(t[kind], data)
	if failure != nil {
		countRejection(r, kind, data)
	}
	return failure
}

func checkCall(functions map[string]*typedFunction, data []byte) *core.Failure {
	c, err := script.OpenCallOf(data, batch.MaxArguments)
	f := functions[string(c.Name)]
	if err != nil || f == nil {
		return nil // the script refuses it
	}
	if f.Parameters != nil && !f.IsVariadic && c.Arguments > len(f.Parameters) {
		err = fmt.Errorf("got %d arguments, want at most %d", c.Arguments, len(f.Parameters))
	}
	for i := 0; i < len(f.types) && err == nil; i++ {
		before := c.R
		err = f.checkArgument(i, &c.R, len(data))
		if err == nil && f.refusesNaN[i] && hasNaN(before, c.R.Pos()) {
			err = fmt.Errorf("%s must be %s, got NaN", f.Parameters[i], f.Annotations[i].Type)
		}
	}
	if err == nil {
		return nil
	}
	if f.dropsNulls && !jsonvalue.IsPlain(data) {
		return checkCall(functions, jsonvalue.Plain(data))
	}
	return script.Failed(script.BadArguments, fmt.Sprintf("%v; usage: %s", err, f.Signature())).Failure
}

// checkArgument reads argument i of a call of so many bytes, if the call has it.
func (f *typedFunction) checkArgument(i int, r *value.Reader, callBytes int) error {
	switch {
	case f.classes == nil || f.classes[i] == nil:
		return f.types[i].Check(f.Parameters[i], r)
	case !r.More():
		return f.classes[i].Declared.Check(f.Parameters[i], r)
	}
	if _, misfit := f.classes[i].Check(r, f.maxSteps+callBytes/8); misfit != nil {
		return errors.New(misfit.Of(f.Parameters[i]))
	}
	return nil
}

// Describe describes a loaded script. If it checks types, Describe also returns the
// annotations that are ignored.
func Describe(s *script.Script, text []byte) (core.Description, []*bundle.ScriptError) {
	d, problems := describeScript(s, text)
	if !d.ChecksTypes {
		problems = nil
	}
	return d, problems
}

// hasNaN reports whether the values between two positions of a reader have NaN.
func hasNaN(from value.Reader, end int) bool {
	for from.Pos() < end {
		if t, err := from.Next(); err != nil || t.Kind == value.Number && math.IsNaN(t.Number) {
			return err == nil
		}
	}
	return false
}
