package language

import (
	"cmp"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// EvalName is the only query of an Evaluator, and the file name in its messages.
const EvalName = "eval"

// Evaluator returns an interpreter with one query, which runs its argument as Lua: an expression or
// statements. The collections of the script of are its global variables, and of converts their
// rows. The evaluator has its own rules, whatever those of that script are.
//
// Its limit of memory applies to what it holds at a time, so the caller must watch it.
func Evaluator(of *script.Script, rules lua.Rules) (*script.Script, error) {
	s := newInterpreter(rules)
	s.evaluated, s.Name, s.Version = of, EvalName, of.Version
	s.Collections, s.Companions, s.Owned = of.Collections, of.Companions, of.Owned
	s.converters = make([]lua.Value, len(s.Collections))
	for number := range s.Collections {
		s.addHandle(number)
	}
	s.defineLibrary(nil)
	s.vm.Define("state", lua.FromTable(s.vm.Library(map[string]lua.Native{
		"map": s.findCollection, "value": s.findCollection,
	})))
	empty, err := lua.Compile(lua.File{Name: EvalName})
	if err != nil {
		return nil, err
	}
	empty.Absent = absentIn(rules)
	if _, err := s.vm.Load(empty); err != nil {
		return nil, err
	}
	s.vm.LimitHeld()
	s.Commands, s.Queries = map[string]script.Signature{}, map[string]script.Signature{
		EvalName: {Parameters: 1},
	}
	s.functions[script.Query] = map[string]lua.Value{EvalName: lua.FromNative(s.evaluate)}
	return s.Script, nil
}

// evaluate is the query of an Evaluator. Several results become a list.
func (s *interpreter) evaluate(f *lua.Frame, args []lua.Value) []lua.Value {
	source, globals := strings.TrimPrefix(f.TextArg(args, 0), "\ufeff"), f.NewTable(0, 0)
	for _, name := range s.vm.Globals() {
		f.RawSet(globals, lua.String(name), s.vm.Global(name))
	}
	for number, c := range s.Collections {
		f.RawSet(globals, lua.String(c.Name), lua.FromObject(s.declared[number]))
	}
	s.refuseUndefined(f, globals)
	chunk, err := f.CompileChunk(EvalName, "return "+source, globals)
	if err != nil {
		chunk, err = f.CompileChunk(EvalName, source, globals)
	}
	if err == nil && s.Rules.StrictEscapes {
		err = lua.CheckEscapes(lua.File{Name: EvalName, Text: []byte(source)})
	}
	if err != nil {
		f.Raise(lua.String(err.Error()))
	}
	results := f.Call(chunk)
	if len(results) == 1 && slices.Contains(s.declared, results[0].Object()) {
		name := s.Collections[slices.Index(s.declared, results[0].Object())].Name
		f.Raisef("'%s' is a collection; read it with a method, such as %[1]s:range{limit = 10} of a "+
			"map or %[1]s:get() of a value", name)
	}
	if len(results) < 2 {
		return results
	}
	list := slices.Clone(results)
	for i := range list {
		list[i] = cmp.Or(list[i], s.null)
	}
	return f.Give(lua.FromTable(lua.List(list)))
}

// refuseUndefined makes it an error to read a global variable that was never assigned.
func (s *interpreter) refuseUndefined(f *lua.Frame, globals *lua.Table) {
	meta, assigned := f.NewTable(0, 2), f.NewTable(0, 0)
	assign := func(f *lua.Frame, args []lua.Value) []lua.Value {
		f.RawSet(assigned, lua.Arg(args, 1), lua.Number(1))
		f.RawSet(globals, lua.Arg(args, 1), lua.Arg(args, 2))
		return nil
	}
	read := func(f *lua.Frame, args []lua.Value) []lua.Value {
		name := shownValue(lua.Arg(args, 1))
		if !assigned.Get(lua.Arg(args, 1)).IsNil() {
			return f.Give(lua.Value{})
		}
		if advice, ok := absentIn(s.Rules)[name]; ok {
			f.Raisef("'%s' is not available: %s", name, advice)
		}
		f.Raisef("'%s' is not defined; %s", name, listCollections(s.Script))
		return nil
	}
	f.RawSet(meta, lua.String("__newindex"), lua.FromNative(assign))
	f.RawSet(meta, lua.String("__index"), lua.FromNative(read))
	f.RawSet(meta, lua.String("assigned"), lua.FromTable(assigned)) // so that it counts as held
	f.Call(s.vm.Global("setmetatable"), lua.FromTable(globals), lua.FromTable(meta))
}

// findCollection is state.map(name) and state.value(name) of an Evaluator. They reach a collection
// whose name is none of a variable.
func (s *interpreter) findCollection(f *lua.Frame, args []lua.Value) []lua.Value {
	number := s.Number(f.TextArg(args, 0))
	if number < 0 {
		f.Raisef("there is no collection '%s'; %s", shownValue(args[0]), listCollections(s.Script))
	}
	return f.Give(lua.FromObject(s.declared[number]))
}

// listCollections names the collections of a script, for a message.
func listCollections(s *script.Script) string {
	var names []string
	for _, c := range s.Collections {
		names = append(names, c.Name)
	}
	slices.Sort(names)
	return "the collections are: " + cmp.Or(strings.Join(names, ", "), "none")
}

// convertEvaluated is converted for an Evaluator.
func (s *interpreter) convertEvaluated(
	f *lua.Frame, v *state.View, number int, row state.Pair,
) string {
	next, failure := s.evaluated.Current(v, number, row)
	if failure != nil {
		f.Raisef("the row %s of '%s' cannot be converted: %s", script.ShownKey(row.Key),
			s.Collections[number].Name, failure.Message)
	}
	f.Charge(int(s.evaluated.Used().Steps), len(next))
	return next
}

// notInEval raises an error in an Evaluator, for a function that would change the state.
func (s *interpreter) notInEval(f *lua.Frame) {
	if s.evaluated != nil {
		f.Raisef("eval is read-only; only the commands of the script can write")
	}
}
