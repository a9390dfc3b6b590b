package takeover

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// A rollback may leave the data migrated, and the next migrate cannot tell that from its argument.
// So the rollback records the version, and later pushes check it. It does not matter whether
// migrate has run: a machine that was created with a version also has rows of its form.
//
// The record is part of the state, so these rules must never change for a feature level.

// migratedLanguage is the first version of the language whose rollbacks are recorded below
// core.LevelLeftMigrations. Those that call a function rollback are not.
const migratedLanguage = 12

// StaysMigrated reports whether a rollback from running to an earlier version is to be recorded:
// a migrate from that version has work to do on the present rows. isMended says that the function
// rollback has run, and is not committed yet; work on the rows that it has changed does not count.
func StaysMigrated(
	e *core.Entry, level core.FeatureLevel, running *installed.Script, st *current.State, to int,
	isMended bool,
) (bool, error) {
	records := level >= core.LevelLeftMigrations || running.Language >= migratedLanguage && !isMended
	if !records || running.Version == to || !st.Writer.Has(script.Migrate) {
		return false, nil
	}
	s, err := running.NewUnrecorded()
	switch {
	case err != nil:
		return false, err
	case isMended:
		return changesUnmended(e, s, st, to), nil
	}
	return hasEffect(s, st.Space.Live(), to), nil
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

// changesUnmended reports whether migrate changes or deletes a row that the entry has not changed.
// It runs the function in s, which is of no use afterwards, and undoes its writes. If the
// function fails, its writes up to the failure count.
func changesUnmended(e *core.Entry, s *script.Script, st *current.State, version int) bool {
	isMended := map[Row]bool{}
	for _, w := range changesSince(st.Space, 0) {
		isMended[Row{w.Collection, strings.Clone(w.Key)}] = true
	}
	mark := st.Space.Mark()
	defer st.Space.KeepMisses(len(st.Space.Misses()))
	defer st.Effects.Rollback(st.Effects.Mark())
	defer st.Space.Rollback(mark)
	s.Group = st.Writer.Group
	s.ContinueDraws(st.Writer)
	st.BoundMigration(s)
	callWithVersion(s, e, st.Space, st.Effects, script.Migrate, version)
	return slices.ContainsFunc(changesSince(st.Space, mark), func(w written) bool {
		return w.Before != "" && s.Number(w.Collection) >= 0 && !isMended[Row{w.Collection, w.Key}]
	})
}
