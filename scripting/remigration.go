package scripting

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A rollback that calls no function rollback leaves the data migrated, and the next migrate cannot
// tell that from its argument. So the rollback records the version, and later pushes warn of it.
// It does not matter whether migrate has run: a machine that was created with a version also has
// rows of its form.
const (
	// migratedName is the collection of these versions, as integer keys. No script declares it.
	migratedName     = "@migrated"
	migratedLanguage = 12 // the first version whose rollbacks are recorded
)

// staysMigrated reports whether a rollback without a function, from running to an earlier version,
// is to be recorded: a migrate from that version has work to do on the present rows.
func staysMigrated(running *installed.Script, v *state.View, to int) (bool, error) {
	if running.Language < migratedLanguage || running.Version == to {
		return false, nil
	}
	s, err := running.NewUnrecorded()
	if err != nil || !s.Has(script.Migrate) {
		return false, err
	}
	return hasEffect(s, v, to), nil
}

// recordMigrated adds a version to migratedName, and commits.
func (a *active) recordMigrated(version int) {
	space := a.space
	if !slices.Contains(space.Names(), migratedName) {
		if _, err := space.Arrange(append(space.Names(), migratedName)); err != nil {
			return // no room for a collection; the rollback has warned, and must not fail for this
		}
	}
	at := slices.Index(space.Names(), migratedName)
	space.Set(at, state.IntegerKey(nil, int64(version)), value.AppendNumber(nil, float64(version)))
	space.Commit()
	a.live = space.Live()
}

// repeatedMigrations describes the recorded versions whose work the migrate of next may repeat.
func (v *view) repeatedMigrations(next *script.Script) (warnings []string) {
	at := slices.Index(v.v.Names(), migratedName)
	if at < 0 || !migrates(next, v.s) {
		return nil
	}
	script.Walk(v.v, at, func(p state.Pair) {
		if version := script.VersionIn(p.Val); version > v.s.Version {
			warnings = append(warnings, fmt.Sprintf("version %d was rolled back, and the data has stayed "+
				"migrated; migrate of version %d gets from = %d, and runs on that data. That is right if it "+
				"recomputes its result, or if the earlier push was undone. Otherwise it does the work "+
				"twice; script push --plan shows its writes. To take a push back, roll it back, find its "+
				"index with log blame KEY, and run log undo INDEX", version, next.Version, v.s.Version))
		}
	})
	canRead := next.Convert == nil && slices.Equal(next.Names(), v.s.Names()) &&
		slices.EqualFunc(next.Orders(), v.s.Orders(), slices.Equal) // the view is that of v.s
	if warnings != nil && canRead && !hasEffect(next, v.v, v.s.Version) {
		return nil
	}
	return warnings
}

// hasEffect reports whether migrate has anything to do. It calls the function as a query, which
// ends before its first effect.
func hasEffect(s *script.Script, v *state.View, version int) bool {
	s.Entry, s.Space, s.View, s.Poll = nil, nil, v, script.Poll{}
	s.Reset()
	from := value.NewReader(value.AppendNumber(nil, float64(version)))
	r := s.Invoke(script.Migrate, "migrate", &script.Call{R: from, Arguments: 1})
	return r.Failure != nil || s.Poll.NeedsEntry
}
