package language

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// findLookups finds the queries that only return collection:get(key). Views answer them without an
// interpreter: see script.Script.Lookup.
func (s *interpreter) findLookups() {
	s.Lookups = map[string]int{}
	for name, f := range s.functions[script.Query] {
		d, ok := lua.Delegates(f)
		if !ok || s.strict[f] || d.Method != "get" || d.Parameters != 1 || !d.Returns {
			continue
		}
		if number, ok := s.mapOf(d.Object); ok && !s.Collections[number].Converts {
			s.Lookups[name] = number
		}
	}
}

// mapOf returns the number of a state.map, if v is one.
func (s *interpreter) mapOf(v lua.Value) (number int, ok bool) {
	o := v.Object()
	if o == nil {
		return 0, false
	}
	h, ok := o.Value.(handle)
	return h.number, ok && !s.Collections[h.number].Single && s.Collections[h.number].Of == 0
}

// findStores finds the commands that only call set or set_all and return a constant. They need no
// interpreter: see script.Store. Tests compare results and steps with those of the interpreter.
func (s *interpreter) findStores() {
	s.Stores, s.StoresAll = map[string]*script.Store{}, map[string]*script.Store{}
	methods := map[string]map[string]*script.Store{"set 2": s.Stores, "set_all 1": s.StoresAll}
	for name, f := range s.functions[script.Command] {
		d, ok := lua.Delegates(f)
		stores := methods[fmt.Sprint(d.Method, " ", d.Parameters)]
		if !ok || stores == nil || d.Returns || s.strict[f] {
			continue
		}
		number, ok := s.mapOf(d.Object)
		result, err := s.encode(nil, d.Result, 0)
		if !ok || err != nil {
			continue
		}
		if !s.isStorable(&s.Collections[number]) {
			continue
		}
		stores[name] = &script.Store{
			Name: name, Number: number, Steps: d.Steps, Result: slices.Clip(result),
			Stamping: s.Stamping(number),
		}
	}
}

// isStorable reports whether a write to a map has the effects and the price of a script.Store.
func (s *interpreter) isStorable(c *script.Collection) bool {
	others := c.MapOptions
	others.Expires, others.Changes, others.SetForgetsExpiry = false, false, false
	return others == script.MapOptions{} && c.Indexes == nil && len(s.Companions) < fewCollections
}

// functionOf returns a function of the script, or nil.
func (s *interpreter) functionOf(kind script.Kind, name string) lua.Value {
	switch {
	case kind == script.Route:
		return s.routes[name]
	case kind > script.Query:
		return s.others[kind]
	case kind == script.Command && s.functions[kind][name].IsNil():
		return s.internal[name]
	}
	return s.functions[kind][name]
}

// Declared implements script.Interpreter.
func (s *interpreter) Declared(kind script.Kind, name string) (string, int, []string) {
	f := s.functionOf(kind, name)
	file, line := lua.Declared(f)
	return file, line, lua.ParameterNames(f)
}
