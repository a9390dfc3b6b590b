// Package language5 runs scripts of version 5 of the language, with which the first release began.
//
// It is frozen, like package sandbox, on which it runs them: replicas that apply a log of that
// version must get the results that other replicas got, errors and exceeded limits included. What
// scripts of all versions have in common is in package script.
package language5

import (
	"fmt"

	lua "github.com/yuin/gopher-lua"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// interpreter runs scripts on package sandbox.
type interpreter struct {
	*script.Script
	vm        *sandbox.VM
	functions [2]map[string]*lua.LFunction        // commands and queries
	others    [script.Rollback + 1]*lua.LFunction // invariant, migrate, rollback
	strings   sandbox.Strings
	key       []byte
	page      []state.Pair
}

// newInterpreter makes an interpreter that has not loaded anything.
func newInterpreter() *interpreter {
	s := &interpreter{Script: script.New(), vm: sandbox.New()}
	s.Interpreter = s
	s.Limit = func(l script.Usage) { s.vm.Limit(sandbox.Limits(l)) }
	s.vm.Mark, s.vm.Rollback = s.Mark, s.Rollback
	s.vm.Define("", map[string]sandbox.Function{"fail": fail, "emit": s.emitted})
	s.vm.Define("timer", s.timerFunctions())
	s.vm.Define("ctx", s.context())
	s.defineFormats()
	s.vm.Define("state", s.declarations())
	return s
}

// define reads the table that the script returned.
func (s *interpreter) define(p *sandbox.Program, result lua.LValue) error {
	t, ok := result.(*lua.LTable)
	if !ok {
		return p.Refuse("the script returns %s; it must return a table like "+
			"{name = ..., version = 1, commands = {...}, queries = {...}}", article(result))
	}
	fields, _ := s.vm.Plain(t)
	var problems []*bundle.ScriptError
	refuse := func(err error) { problems = append(problems, bundle.Problems(err)...) }
	for k, v := fields.Next(lua.LNil); k != lua.LNil; k, v = fields.Next(k) {
		refuse(s.field(p, k, v))
	}
	missing := func(field string) bool { return fields.RawGetString(field) == lua.LNil }
	if missing("name") {
		refuse(p.Refuse("the returned table has no name; add name = \"...\""))
	}
	if missing("version") {
		refuse(p.Refuse("the returned table has no version; add version = 1"))
	}
	if missing("commands") || s.Commands != nil && len(s.Commands) == 0 {
		refuse(p.Refuse("the returned table has no commands; " +
			"add commands = {name = function(...) ... end}"))
	}
	return bundle.Join(problems)
}

func (s *interpreter) field(p *sandbox.Program, k, v lua.LValue) (err error) {
	switch k {
	case lua.LString("name"):
		name, ok := v.(lua.LString)
		if !ok || !script.IsName(string(name)) {
			return p.Refuse("name must be letters, digits, _ or -, at most %d", state.MaxName)
		}
		s.Name = string(name)
	case lua.LString("version"):
		n, ok := v.(lua.LNumber)
		if s.Version = int(n); !ok || lua.LNumber(s.Version) != n || n < 1 || n > 1<<31 {
			return p.Refuse("version must be an integer from 1 on")
		}
	case lua.LString("commands"):
		s.Commands, err = s.handlers(p, script.Command, "commands", v)
	case lua.LString("queries"):
		s.Queries, err = s.handlers(p, script.Query, "queries", v)
	case lua.LString("limits"):
		err = s.setLimits(p, v)
	case lua.LString("invariant"):
		s.others[script.Invariant], err = handler(p, "invariant", v)
	case lua.LString("migrate"):
		s.others[script.Migrate], err = handler(p, "migrate", v)
	case lua.LString("rollback"):
		s.others[script.Rollback], err = handler(p, "rollback", v)
	default:
		return p.Refuse("the returned table has a field '%s'; there are name, version, commands, "+
			"queries, limits, invariant, migrate and rollback", shown(k))
	}
	return err
}

// handlers reads a table of functions.
func (s *interpreter) handlers(
	p *sandbox.Program, kind script.Kind, field string, v lua.LValue,
) (map[string]script.Signature, error) {
	t, ok := v.(*lua.LTable)
	if !ok {
		return nil, p.Refuse("%s is %s; it must be a table of functions", field, article(v))
	}
	named, problems := map[string]script.Signature{}, []*bundle.ScriptError(nil)
	s.functions[kind] = map[string]*lua.LFunction{}
	fields, _ := s.vm.Plain(t)
	for k, v := fields.Next(lua.LNil); k != lua.LNil; k, v = fields.Next(k) {
		name, ok := k.(lua.LString)
		if !ok || !script.IsName(string(name)) {
			err := p.Refuse("%s has a field '%s'; names are letters, digits, _ or -, at most %d",
				field, shown(k), state.MaxName)
			problems = append(problems, bundle.Problems(err)...)
			continue
		}
		f, err := handler(p, field+"."+string(name), v)
		problems = append(problems, bundle.Problems(err)...)
		if err == nil {
			named[string(name)] = script.Signature{
				Parameters: int(f.Proto.NumParameters), Variadic: f.Proto.IsVarArg != 0,
			}
			s.functions[kind][string(name)] = f
		}
	}
	if len(problems) > 0 {
		return nil, bundle.Join(problems)
	}
	return named, nil
}

func handler(p *sandbox.Program, field string, v lua.LValue) (*lua.LFunction, error) {
	f, ok := v.(*lua.LFunction)
	if !ok || f.IsG {
		return nil, p.Refuse("%s is %s; it must be a function of the script", field, article(v))
	}
	return f, nil
}

func article(v lua.LValue) string {
	switch v.(type) {
	case *lua.LNilType:
		return "nothing"
	case *lua.LFunction:
		return "a built-in function"
	}
	return "a " + v.Type().String()
}

// shown is a key for messages.
func shown(k lua.LValue) string {
	switch k := k.(type) {
	case lua.LString:
		return string(k[:min(len(k), state.MaxName)])
	case lua.LNumber:
		return sandbox.FormatNumber(float64(k))
	}
	return k.Type().String()
}

// context is what a command may know about its entry.
func (s *interpreter) context() map[string]sandbox.Function {
	of := func(name string, read func(e *core.Entry) lua.LValue) sandbox.Function {
		return func(v *sandbox.VM) int {
			if s.Entry == nil {
				v.L.RaiseError("ctx.%s may be used in commands only; "+
					"store it in a command, or pass it as an argument", name)
			}
			v.L.Push(read(s.Entry))
			return 1
		}
	}
	return map[string]sandbox.Function{
		"index": of("index", func(e *core.Entry) lua.LValue { return lua.LNumber(e.Index) }),
		"term":  of("term", func(e *core.Entry) lua.LValue { return lua.LNumber(e.Term) }),
		"time":  of("time", func(e *core.Entry) lua.LValue { return lua.LNumber(e.Time / 1e6) }),
		"client": of("client", func(e *core.Entry) lua.LValue {
			if e.Client == 0 {
				return lua.LNil
			}
			return lua.LNumber(e.Client)
		}),
	}
}

// Invoke implements script.Interpreter.
func (s *interpreter) Invoke(kind script.Kind, name string, c *script.Call) core.Result {
	f := s.others[kind]
	if kind <= script.Query {
		f = s.functions[kind][name]
	}
	s.vm.Begin(f)
	for range c.Arguments {
		v, err := s.decode(&c.R, 0)
		if err != nil {
			s.vm.Abandon()
			return script.FailedBy(script.BadArguments, err)
		}
		s.vm.L.Push(v)
	}
	if c.R.More() {
		s.vm.Abandon()
		return script.Failed(script.BadArguments, "bytes behind the call")
	}
	v, problem := s.vm.Run(c.Arguments)
	if problem != nil {
		return s.failure(problem)
	}
	if v == lua.LNil {
		return core.Result{Value: s.Nothing}
	}
	encoded, err := s.encode(s.Buf[:0], v, 0)
	if err != nil {
		return script.FailedBy(script.Error, fmt.Errorf("the result of %s: %w", name, err))
	}
	return s.Result(encoded)
}

func (s *interpreter) Has(kind script.Kind) bool  { return s.others[kind] != nil }
func (s *interpreter) Seed(seed uint64, ok bool)  { s.vm.Seed(seed, ok) }
func (s *interpreter) Reset()                     { s.vm.Abandon() }
func (s *interpreter) Take(steps, bytes int) bool { return s.vm.Take(steps, bytes) }
func (s *interpreter) Used() script.Usage         { return script.Usage(s.vm.Used()) }
func (s *interpreter) Limits() script.Usage       { return script.Usage(s.vm.Limits()) }
func (s *interpreter) ShareChunks(bool)           {} // it has no compile
func (s *interpreter) Broken() bool               { return s.vm.Broken() }
