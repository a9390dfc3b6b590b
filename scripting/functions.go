package scripting

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/lint"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// Functions returns the paths of the script's entry points in the table that it returns, in this
// order: commands.NAME, queries.NAME, internal.NAME, routes.PATTERN, convert.NAME, migrate and
// rollback.
func (m *Machine) Functions() (paths []string) {
	s := m.writer
	add := func(field string, functions map[string]script.Signature) {
		for _, name := range slices.Sorted(maps.Keys(functions)) {
			paths = append(paths, field+"."+name)
		}
	}
	add("commands", s.Commands)
	add("queries", s.Queries)
	add("internal", s.Internal)
	for _, pattern := range slices.Sorted(maps.Keys(s.Routes.ByPattern)) {
		paths = append(paths, "routes."+pattern)
	}
	for _, c := range s.Collections {
		if c.Converts {
			paths = append(paths, "convert."+c.Name)
		}
	}
	if s.Has(script.Migrate) {
		paths = append(paths, "migrate")
	}
	if s.Has(script.Rollback) {
		paths = append(paths, "rollback")
	}
	return paths
}

// Rewrite is a function by which a version changes the data of earlier ones. Its Name is migrate
// or convert.MAP. Its methods Includes and Covers compare its text with that of another version.
type Rewrite = lint.Rewrite

// Rewrites returns the script's functions of convert, and then its migrate.
func (m *Machine) Rewrites() []Rewrite {
	return lint.Rewrites(lint.Subject{Script: m.writer, Text: m.installed.Load().Text})
}

// OnOwnCall has f called with the name of each command that a timer or an answer calls, on the
// goroutine that applies. f must not keep the name. OnOwnCall must not be called during Apply.
func (m *Machine) OnOwnCall(f func(command string)) { m.onOwnCall = f }
