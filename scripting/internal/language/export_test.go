package language

import (
	"reflect"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// AvoidDirectPaths makes a loaded script take the general paths.
func AvoidDirectPaths(s *script.Script) {
	in := s.Interpreter.(*interpreter)
	in.isGeneral = true
	for _, o := range in.declared {
		o.Accessors = nil
	}
}

// Limit sets the limits of the next calls, which may be lower than a script can declare.
func Limit(s *script.Script, limits script.Usage) { s.Interpreter.(*interpreter).vm.Limit(limits) }

// Taken counts the direct paths of calls.
type Taken struct {
	Gets, Sets int // through accessors
	Fetched    int // of Gets: the Fetcher had the row
	Records    int // of Sets: encodeRecord takes the value
}

// CountDirectPaths makes a loaded script count its direct paths. That raises the price of records.
func CountDirectPaths(s *script.Script) *Taken {
	taken := new(Taken)
	for _, o := range s.Interpreter.(*interpreter).declared {
		if a, ok := o.Accessors.(*accessors); ok {
			o.Accessors = counted{a, taken}
		}
	}
	return taken
}

type counted struct {
	*accessors
	taken *Taken
}

func (c counted) Get(f *lua.Frame, key lua.Value) lua.Value {
	c.taken.Gets++
	if ahead := c.s.Fetcher; key.IsString() {
		if _, ok := ahead.Next(c.number, key.Text()); ok {
			c.taken.Fetched++
		}
	}
	return c.accessors.Get(f, key)
}

func (c counted) Set(f *lua.Frame, key, v lua.Value) {
	c.taken.Sets++
	if t := v.Table(); t != nil {
		if _, ok := c.s.encodeRecord(nil, t); ok {
			c.taken.Records++
		}
	}
	c.accessors.Set(f, key, v)
}

// CountNatives counts the calls of pairs, ipairs and their iterators by a loaded script. Each
// function is replaced at its address, so that the interpreter still recognizes it.
func CountNatives(s *script.Script) map[string]int {
	vm := reflect.ValueOf(s.Interpreter.(*interpreter).vm).Elem()
	calls := map[string]int{}
	count := func(name string, v reflect.Value) {
		native := (*lua.Native)(v.FieldByName("p").UnsafePointer())
		original := *native
		*native = func(f *lua.Frame, args []lua.Value) []lua.Value {
			calls[name]++
			return original(f, args)
		}
	}
	for name, iterator := range map[string]string{"pairs": "next", "ipairs": "ipairs"} {
		count(name, vm.FieldByName("libraries").MapIndex(reflect.ValueOf(name)))
		count("iterator of "+name, vm.FieldByName(iterator))
	}
	return calls
}
