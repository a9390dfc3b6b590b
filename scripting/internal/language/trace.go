package language

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// A traced interpreter gives the results of any other, for the same price. It takes no direct path,
// and formats values as print does, which neither charges nor calls the script. Other interpreters
// have no code for tracing in their calls.

// LoadTraced is Load for an interpreter that reports to t.
func (p Program) LoadTraced(t script.Tracer) (*script.Script, error) {
	s, err := p.load(t)
	if err != nil {
		return nil, err
	}
	s.Interpreter, s.StoresAll = tracing{s}, nil
	for _, o := range s.declared {
		o.Accessors = nil
	}
	s.vm.Rollback = func(mark int) {
		s.examined = 0
		if s.function != "" {
			t.Caught(mark, string(s.appendPrinted(nil, s.vm.Raised(), 0)))
		}
		s.Rollback(mark)
	}
	return s.Script, nil
}

// tracing is an interpreter that reports the tracebacks of failures.
type tracing struct{ *interpreter }

// Invoke implements script.Interpreter.
func (t tracing) Invoke(kind script.Kind, name string, c *script.Call) core.Result {
	result := t.interpreter.Invoke(kind, name, c)
	if f := result.Failure; f != nil && f.Code != script.BadArguments {
		t.tracer.Failed(t.vm.Traceback())
	}
	return result
}

// traceAll is traced for the functions of a library, whose names get a prefix, or for methods,
// whose prefix is empty.
func (s *interpreter) traceAll(prefix string, all map[string]lua.Native) map[string]lua.Native {
	if s.tracer == nil {
		return all
	}
	for name, native := range all {
		if name != "of" { // the next step names the owner
			all[name] = s.traceNative(prefix+name, prefix == "", native)
		}
	}
	return all
}

// traced returns a global function that reports its calls, if the interpreter has a tracer.
func (s *interpreter) traced(verb string, native lua.Native) lua.Value {
	if s.tracer == nil {
		return lua.FromNative(native)
	}
	return lua.FromNative(s.traceNative(verb, false, native))
}

func (s *interpreter) traceNative(verb string, isMethod bool, native lua.Native) lua.Native {
	return func(f *lua.Frame, args []lua.Value) []lua.Value {
		step, rest := script.Step{Verb: verb}, args
		if isMethod && len(args) > 0 {
			step.On, step.Owner = s.nameOf(args[0])
			rest = args[1:]
		}
		return s.traceStep(f, step, rest, func() []lua.Value { return native(f, args) })
	}
}

// iterator returns the iterator of a loop over a map, which reports each row if the interpreter
// has a tracer.
func (s *interpreter) iterator(over lua.Value, next lua.Native) lua.Value {
	if s.tracer == nil {
		return lua.FromNative(next)
	}
	step := script.Step{Verb: "next"}
	step.On, step.Owner = s.nameOf(over)
	return lua.FromNative(func(f *lua.Frame, args []lua.Value) []lua.Value {
		return s.traceStep(f, step, nil, func() []lua.Value { return next(f, args) })
	})
}

func (s *interpreter) traceStep(
	f *lua.Frame, step script.Step, args []lua.Value, run func() []lua.Value,
) []lua.Value {
	if s.function == "" || !s.tracer.Begin() {
		return run()
	}
	depth := 1
	if step.Verb == "print" {
		depth = 0 // strings have no quotes
	}
	// The arguments are formatted first, since set recycles its table.
	step.Place, step.Arguments = strings.TrimRight(f.Where(), ": "), s.shown(args, depth)
	s.tracer.Describe(step)
	results := run()
	s.tracer.End(s.shown(results, 1))
	return results
}

// maxShownValues is the number of arguments or results of a step that are formatted.
const maxShownValues = 16

func (s *interpreter) shown(values []lua.Value, depth int) (texts []string) {
	for _, v := range values[:min(len(values), maxShownValues)] {
		s.examined = 0
		if v.Kind() != lua.KindNative {
			texts = append(texts, string(s.appendPrinted(nil, v, depth)))
		}
	}
	if len(values) > maxShownValues {
		texts = append(texts, "...")
	}
	return texts
}

// nameOf returns the name of a collection or a service, and the key of the owner of an inner map.
func (s *interpreter) nameOf(v lua.Value) (name, owner string) {
	if o := v.Object(); o != nil {
		switch x := o.Value.(type) {
		case handle:
			return s.Collections[x.number].Name, ""
		case *within:
			return s.Collections[x.number].Name, string(x.key)
		case serviceName:
			return string(x), ""
		}
	}
	return "", ""
}
