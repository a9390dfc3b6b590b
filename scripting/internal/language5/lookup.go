package language5

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/sandbox"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	lua "github.com/yuin/gopher-lua"
)

// findLookups finds the queries whose whole work is return collection:get(key). As they say so
// themselves, on views they need no interpreter: see script.Script.Lookup.
func (s *interpreter) findLookups() {
	s.Lookups = map[string]int{}
	for name, f := range s.functions[script.Query] {
		object, method := sandbox.Passes(f)
		if number, ok := s.mapOf(object); ok && method == "get" {
			s.Lookups[name] = number
		}
	}
}

// mapOf is the number of the state.map that a value is, if it is one.
func (s *interpreter) mapOf(v lua.LValue) (number int, ok bool) {
	u, ok := v.(*lua.LUserData)
	if !ok {
		return 0, false
	}
	h, ok := u.Value.(handle)
	return h.number, ok && !s.Collections[h.number].Single
}

// findStores finds the commands that do nothing but set, or set_all, and return a constant, unless
// the last argument is nil. As they say so themselves, they need no interpreter: see
// script.Store. That they come to the same, at the same price, is tested.
func (s *interpreter) findStores() {
	s.Stores, s.StoresAll = map[string]*script.Store{}, map[string]*script.Store{}
	methods := map[string]map[string]*script.Store{"set 2": s.Stores, "set_all 1": s.StoresAll}
	for name, f := range s.functions[script.Command] {
		c := sandbox.Stores(f)
		number, ok := s.mapOf(c.Object)
		stores := methods[fmt.Sprint(c.Method, " ", c.Parameters)]
		if !ok || stores == nil {
			continue
		}
		result := s.Nothing
		if c.Result != lua.LNil {
			encoded, err := s.encode(nil, c.Result, 0)
			if err != nil {
				continue
			}
			result = encoded
		}
		stores[name] = &script.Store{
			Name: name, Number: number, Steps: c.Steps, Result: slices.Clip(result),
		}
	}
}

// Declared implements script.Interpreter.
func (s *interpreter) Declared(kind script.Kind, name string) (string, int, []string) {
	if kind > script.Query {
		return "", 0, nil
	}
	p, parameters := s.functions[kind][name].Proto, []string{}
	for _, local := range p.DbgLocals[:p.NumParameters] { // parameters are the first
		parameters = append(parameters, local.Name)
	}
	return p.SourceName, p.LineDefined, parameters
}
