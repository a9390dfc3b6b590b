package language

import (
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/scripting/internal/bundle"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// Warnings implements script.Interpreter.
func (s *interpreter) Warnings() (all []*bundle.ScriptError) {
	warn := func(name, file string, line int, message string) {
		all = append(all, bundle.Warn(name, file, line, message))
	}
	used := map[int]bool{}
	for o := range s.vm.Objects() {
		if h, ok := o.Value.(handle); ok {
			used[h.number] = true
		}
	}
	for i, c := range s.Collections {
		if !used[i] {
			file, rest, _ := strings.Cut(c.Place, ":")
			line, _ := strconv.Atoi(strings.TrimSuffix(strings.TrimSpace(rest), ":"))
			warn("unused-collection", file, line, "no command or query uses the collection '"+c.Name+"'")
		}
	}
	for name, f := range s.functions[script.Query] {
		if _, ok := s.Commands[name]; ok {
			file, line := lua.Declared(f)
			warn("same-name", file, line, "'"+name+"' is a query and a command; give them names of their "+
				"own")
		}
		for _, use := range lua.Uses(f) {
			if problem, advice := notInQuery(use); problem != "" {
				warn("not-in-query", use.File, use.Line, "the query "+name+" "+problem+"; "+advice)
			}
		}
	}
	for pattern, f := range s.routes {
		for _, use := range lua.Uses(f) {
			problem, _ := notInQuery(use)
			if problem != "" && s.Routes.ByPattern[pattern].IsQuery() {
				warn("not-in-query", use.File, use.Line, "the route "+pattern+" is a query, and "+problem+
					"; use POST")
			}
		}
	}
	_, frozen := s.assignments()
	return slices.Concat(all, frozen, s.linker.warnings(), s.unusedNulls())
}

// writing has the methods of collections that write.
var writing = []string{"set", "set_all", "delete", "remove", "add", "expire", "rename"}

// forQueries has the functions of ctx that queries may use. The empty one is ctx itself.
var forQueries = []string{"", "user", "claims", "now", "random"}

// notInQuery returns why a query that does this always fails, and advice; or empty strings.
func notInQuery(use lua.Use) (problem, advice string) {
	if o := use.Object.Object(); o != nil {
		if _, ok := o.Value.(serviceName); ok {
			return "must not call a service", "make it a command"
		}
		if o.Value == (secretSource{}) {
			return "must not draw from state.random", "make it a command"
		}
		_, ok := o.Value.(handle)
		if ok && slices.Contains(writing, use.Field) {
			return "must not write", "make it a command"
		}
	}
	switch {
	case use.Global == "ctx" && !slices.Contains(forQueries, use.Field) || use.Global == "timer":
		return "must not use " + use.Global, "only a command has an entry of the log"
	case use.Global == "emit" || use.Global == "wait":
		return "must not " + use.Global, "make it a command"
	case use.Global == "math" && use.Field == "random":
		return "must not use math.random", "only a command has an entry of the log to seed it"
	}
	return "", ""
}
