package scripting

import (
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// Identity identifies an installed script by its fields Name, Version, Hash (the SHA-256 of the
// source), Index (of the entry that installed it; zero: loaded by New) and Language (the version
// that it runs in). Its method String returns the name, the version and a part of the hash.
type Identity = installed.Identity

// Ready reports whether a script is installed. It may be called from any goroutine, as Running may,
// Local and String.
func (m *Machine) Ready() bool { return m.installed.Load().Exists() }

// Running identifies the running script, if there is one.
func (m *Machine) Running() (Identity, bool) {
	now := m.installed.Load()
	return now.Identity, now.Exists()
}

// Previous returns the version of the script that a rollback returns to, or zero. upgradedFrom is
// its version of the language if nothing else differs, and otherwise zero.
func (m *Machine) Previous() (version int, upgradedFrom uint32) {
	now := m.installed.Load()
	if len(now.Previous) == 0 {
		return 0, 0
	}
	before := &now.Previous[0]
	if before.Language < now.Language && string(before.Text) == string(now.Text) {
		return before.Version, before.Language
	}
	return before.Version, 0
}

// Local returns the script that the Machine was made with, whichever runs.
func (m *Machine) Local() Source { return m.local }

// IsLocalOutdated reports whether a later version of the script of Local runs. It may be called
// from any goroutine.
func (m *Machine) IsLocalOutdated() bool {
	runs := m.installed.Load()
	return runs.Name == m.localAs.Name && runs.Version > m.localAs.Version
}

// Name returns the name of the running script.
func (m *Machine) Name() string { return m.installed.Load().Name }

// Version returns the version of the running script.
func (m *Machine) Version() int { return m.installed.Load().Version }

// String returns the name and version of the running script and the first bytes of its hash.
func (m *Machine) String() string { return m.installed.Load().Label }

// Commands returns the names of the commands.
func (m *Machine) Commands() []string { return slices.Sorted(maps.Keys(m.state.Writer.Commands)) }

// Queries returns the names of the queries.
func (m *Machine) Queries() []string { return slices.Sorted(maps.Keys(m.state.Writer.Queries)) }

// Parameters returns the number of parameters that a command or query declares.
func (m *Machine) Parameters(name string) int {
	f, ok := m.state.Writer.Commands[name]
	if !ok {
		f = m.state.Writer.Queries[name]
	}
	return f.Parameters
}

// Describe implements core.Describer: it describes the script that runs now.
func (m *Machine) Describe() core.Description { return m.installed.Load().Description() }

// Functions returns the paths of the script's entry points in the table that it returns, in this
// order: commands.NAME, queries.NAME, internal.NAME, routes.PATTERN, and migrations.NAME for those
// that are not retired.
func (m *Machine) Functions() (paths []string) {
	s := m.state.Writer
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
	for _, one := range s.Migrations {
		if !one.IsRetired {
			paths = append(paths, "migrations."+one.Name)
		}
	}
	return paths
}

// Migrations returns the list of the running script.
func (m *Machine) Migrations() []deploy.Migration { return m.state.Writer.DescribeMigrations() }

// Collection has the size of a collection.
type Collection struct {
	Name  string `json:"name"`
	Items int    `json:"items"`
	Bytes int64  `json:"bytes"` // encoded size of keys and values
}

// Collections returns the sizes of the collections of the script, and of events and timers if there
// are any. It reads the whole state.
func (m *Machine) Collections() []Collection {
	all := inventory(m.state.Space)
	for _, c := range inventory(m.state.Effects.Space()) {
		if c.Items > 0 {
			all = append(all, c)
		}
	}
	return all
}

func inventory(space *state.Space) (all []Collection) {
	view := space.Live()
	for i, name := range space.Names() {
		c := Collection{Name: name, Items: view.Len(i)}
		script.Walk(view, i, func(p state.Pair) { c.Bytes += int64(len(p.Key) + len(p.Val)) })
		all = append(all, c)
	}
	return all
}

// Each calls f with every key of every collection of the script.
func (m *Machine) Each(f func(collection string, key any)) {
	for i, name := range m.state.Space.Names() {
		if script.IsCompanion(name) {
			continue
		}
		script.Walk(m.state.Live, i, func(p state.Pair) { f(name, script.ItemKey(p.Key)) })
	}
}
