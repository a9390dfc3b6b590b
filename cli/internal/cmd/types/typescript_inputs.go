package types

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/definitions"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// A tidelock.Time is a number in a result, but may be a Date in an argument. So a class or an alias
// that has a time gets a second form, its input, if a parameter uses it.

// nameInputs takes the names of the inputs.
func (ts *typeScript) nameInputs(s definitions.Script, module scope) {
	ts.inputs, ts.date = map[string]string{}, "Date"
	if module["Date"] { // a class of the script hides it
		ts.date = "globalThis.Date"
	}
	ofParameters := nameSet{}
	for _, f := range s.Functions {
		ofParameters.add(f.Types...)
	}
	for _, t := range s.Named {
		name, inner := t.Shape().Name, nameSet{}
		inner.add(t)
		if ofParameters[name] && inner[valuetype.Time] {
			ts.inputs[name] = module.take(ts.names[name] + "Input")
		}
	}
}

// declareInput declares the input of a class or an alias, if it has one.
func (ts *typeScript) declareInput(s valuetype.Shape) {
	if ts.inputs[s.Name] == "" {
		return
	}
	definition := ts.typeOf(s.Definition, argument)
	if s.Name == valuetype.Time {
		definition += " | " + ts.date
	}
	fmt.Fprintf(ts, "\n/** %s as an argument. */\nexport type %s = %s;\n", ts.names[s.Name],
		ts.inputs[s.Name], definition)
}

// nameSet is a set of the names of classes and aliases.
type nameSet map[string]bool

// add adds the names that types use, at any depth, except for keys.
func (set nameSet) add(types ...*valuetype.Type) {
	for _, t := range types {
		if t == nil {
			continue
		}
		s := t.Shape()
		if s.Name != "" && !set[s.Name] {
			set[s.Name] = true
			set.add(s.Definition)
		}
		set.add(s.Element)
		set.add(s.Alternatives...)
		set.add(s.Tuple...)
		for _, f := range s.Fields {
			set.add(f.Type)
		}
	}
}
