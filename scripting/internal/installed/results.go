package installed

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/scripting/internal/comments"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// resultTypes returns script.Script.ResultTypes for a loaded script.
func resultTypes(s *script.Script, text []byte) map[script.FunctionName]*valuetype.Type {
	if !s.Rules.KeptJSON || !bytes.Contains(text, []byte("@return")) {
		return nil
	}
	r := newDescriber(s, text)
	if s.Rules.RowTypes {
		r.resolving = r.names()
	} else {
		r.resolving = comments.DeclareWithoutRowTypes(r.sources).Names
	}
	types, parsed := map[script.FunctionName]*valuetype.Type{}, map[string]*valuetype.Type{}
	add := func(kind script.Kind, name string, g script.Signature) {
		declared := r.function(kind, name, g).Result.Type
		if parsed[declared] == nil {
			parsed[declared] = r.resolving.OrAny(declared)
		}
		t := parsed[declared]
		if kind == script.Route {
			t = t.Field("body")
		}
		if t != nil && t.HasTables() {
			types[script.FunctionName{Kind: kind, Name: name}] = t
		}
	}
	for name, g := range s.Commands {
		add(script.Command, name, g)
	}
	for name, g := range s.Queries {
		add(script.Query, name, g)
	}
	for pattern := range s.Routes.ByPattern {
		add(script.Route, pattern, script.Signature{})
	}
	return types
}
