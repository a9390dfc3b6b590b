package types

import (
	_ "embed" // for the code that converts arguments
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/definitions"
	"github.com/tidelock-raft/tidelock/scripting/value/valuetype"
)

// Nodes convert a Date only where they enforce its type. So a module whose parameters have times
// gets a table of their types, _TYPES, and code that converts arguments by that table.

//go:embed times.ts.txt
var typeScriptTimes string

// timeTable has the entries of _TYPES, by their quoted keys.
type timeTable map[string]string

// argumentsOf returns the expression that a method passes for the arguments of a function.
func (tt timeTable) argumentsOf(f definitions.Function) string {
	var members []string
	for i, t := range f.Types {
		names, key := nameSet{}, quoted(f.Parameters[i])
		if isPositional(f) {
			key = fmt.Sprint(i)
		}
		names.add(t)
		if names[valuetype.Time] {
			members = append(members, tt.member(key, t))
		}
	}
	if members == nil {
		return "args"
	}
	key := quoted("command " + f.Name)
	if f.IsQuery {
		key = quoted("query " + f.Name)
	}
	tt[key] = "{ tables: [" + listOf(members) + "] }"
	return "_withTimes(args, [" + key + "])"
}

// member returns an element of a _Table, and gives its type an entry.
func (tt timeTable) member(key string, t *valuetype.Type) string {
	name := quoted(t.String())
	if _, ok := tt[name]; !ok {
		tt[name] = "" // the type may contain itself
		tt[name] = tt.entry(t)
	}
	return "[" + key + ", " + name + "]"
}

// entry returns a type as a _Type.
func (tt timeTable) entry(t *valuetype.Type) string {
	var properties, constants, tables []string
	for _, part := range t.Resolved() {
		switch s := part.Shape(); {
		case s.Basic == "any" || s.Basic == "table":
			return "{ any: true }"
		case s.Literal != nil:
			constants = append(constants, quoted(*s.Literal))
		case s.Constant != "":
			constants = append(constants, s.Constant)
		case s.Basic == "":
			tables = append(tables, tt.table(s))
		}
	}
	if isTime(t) {
		properties = append(properties, "time: true")
	}
	if len(constants) == len(t.Resolved()) {
		properties = append(properties, "only: "+listOf(constants))
	}
	if tables != nil {
		properties = append(properties, "tables: "+listOf(tables))
	}
	if properties == nil {
		return "{}"
	}
	return "{ " + strings.Join(properties, ", ") + " }"
}

// table returns a record, a tuple, a list or a dictionary as a _Table.
func (tt timeTable) table(s valuetype.Shape) string {
	var members []string
	for _, f := range s.Fields {
		members = append(members, tt.member(quoted(f.Name), f.Type))
	}
	for i, t := range s.Tuple {
		members = append(members, tt.member(fmt.Sprint(i), t))
	}
	if s.Element != nil {
		members = append(members, tt.member("null", s.Element))
	}
	return listOf(members)
}

// code returns _TYPES and the code that uses it, or "" if no parameter has a time.
func (tt timeTable) code() string {
	if len(tt) == 0 {
		return ""
	}
	text := "\nconst _TYPES: { [name: string]: _Type } = {\n"
	for _, key := range slices.Sorted(maps.Keys(tt)) {
		text += "  " + key + ": " + tt[key] + ",\n"
	}
	return text + "};\n" + typeScriptTimes
}

// isTime reports whether a time is an alternative of a type.
func isTime(t *valuetype.Type) bool {
	s := t.Shape()
	if s.Name != "" {
		return s.Name == valuetype.Time || isTime(s.Definition)
	}
	return slices.ContainsFunc(s.Alternatives, isTime)
}

func listOf(items []string) string { return "[" + strings.Join(items, ", ") + "]" }
