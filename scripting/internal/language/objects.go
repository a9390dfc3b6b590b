package language

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core/msgpack"
	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file has what lua.Rules.KeptJSON adds: Lua has one empty table and no nil in tables, while
// JSON has [], {} and null.

// declareNulls is json.with_nulls(f, {depth = n}). It returns f. In an Evaluator it applies to the
// rest of the evaluation, and needs no f.
func (s *interpreter) declareNulls(f *lua.Frame, args []lua.Value) []lua.Value {
	const name = "json.with_nulls"
	fn, depth := lua.Arg(args, 0), 1
	if s.evaluated != nil {
		s.nulls = map[lua.Value]int{s.running: depth}
		return f.Give(fn)
	}
	if !s.vm.Loading() || fn.Kind() != lua.KindClosure {
		f.Raisef("%s takes a function of the script, while the script loads", name)
	}
	if options := lua.Arg(args, 1); !options.IsNil() {
		depth = s.amount(f, s.fields(f, name, options), name, "depth", depth)
	}
	if s.nulls == nil {
		s.nulls = map[lua.Value]int{}
	}
	f.Charge(10, 64)
	s.nulls[fn] = depth
	return f.Give(fn)
}

// seesNulls reports whether a function was passed to json.with_nulls.
func (s *interpreter) seesNulls(fn lua.Value) bool {
	_, ok := s.nulls[fn]
	return ok
}

// unusedNulls warns of the functions of json.with_nulls that only the script calls.
func (s *interpreter) unusedNulls() (warnings []*bundle.ScriptError) {
	entries := slices.Concat(s.others[:], s.converters, []lua.Value{s.allow})
	for _, m := range s.migrations {
		entries = append(entries, m.functions()...)
	}
	for _, named := range append(s.functions[:], s.internal, s.routes) {
		entries = slices.AppendSeq(entries, maps.Values(named))
	}
	for f := range s.nulls {
		if file, line := lua.Declared(f); !slices.Contains(entries, f) {
			warnings = append(warnings, bundle.Warn("unused-nulls", file, line, "json.with_nulls has no "+
				"effect on this function, which only the script calls; apply it to the command, query or "+
				"route itself, outside any wrapper"))
		}
	}
	return warnings
}

// keepsNull reports whether decode makes json.null of nil in a map with depth tables around it.
func (s *interpreter) keepsNull(depth int) bool {
	least, ok := s.nulls[s.running]
	return ok && (!s.inArguments || depth+1 >= least)
}

// keepsObjects reports whether encode writes an empty map for an empty table with lua.ObjectTag.
func (s *interpreter) keepsObjects() bool { return s.objects || s.Rules.KeptJSON && !s.isPlain }

// settleEmpty lets the declared type of the running function decide on the empty tables in its
// encoded result, or in the body of its response.
func (s *interpreter) settleEmpty(encoded []byte) {
	if !s.hasEmpty || s.ResultTypes == nil {
		return
	}
	kind := s.kind
	if s.isRoute {
		kind = script.Route
	}
	if t := s.ResultTypes[script.FunctionName{Kind: kind, Name: s.function}]; t != nil {
		t.SettleEmpty(encoded)
	}
}

// isAlike reports whether two stored values are equal, if the empty tables of both kinds are.
func (s *interpreter) isAlike(a, b string) bool {
	return a == b || s.Rules.KeptJSON && len(a) == len(b) && differInEmpty(a, b)
}

// differInEmpty reports whether two values of equal length differ only in kinds of empty tables.
func differInEmpty(a, b string) bool {
	isEmpty := func(c byte) bool { return c == msgpack.CodeFixArray || c == msgpack.CodeFixMap }
	for r := value.NewReader(script.Raw(a)); r.More(); {
		from := r.Pos()
		_, err := r.Next()
		if err != nil || a[from:r.Pos()] != b[from:r.Pos()] && !(isEmpty(a[from]) && isEmpty(b[from])) {
			return false
		}
	}
	return true
}
