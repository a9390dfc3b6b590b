package takeover

import (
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
// a migrate from that version has work to do on the present rows. If the function rollback has run,
// its writes are not committed yet.
func StaysMigrated(
	e *core.Entry, level core.FeatureLevel, running *installed.Script, st *current.State, to int,
	hasRunRollback bool,
) (bool, error) {
	mayRecord := level >= core.LevelLeftMigrations ||
		running.Language >= migratedLanguage && !hasRunRollback
	if !mayRecord || running.Version == to || !st.Writer.Has(script.Migrate) {
		return false, nil
	}
	s, err := running.NewUnrecorded()
	switch {
	case err != nil:
		return false, err
	case hasRunRollback || running.Language == installed.OldestLanguage: // pcall hides its effects
		return repeatsWork(e, s, st, to), nil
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

// repeatsWork reports whether the function rollback has left work of migrate in the rows. It runs
// migrate twice in s, which is of no use afterwards, and undoes the runs. Work is left if:
//
//   - the first run fails, or
//   - the first run changes a row, and the function rollback has changed none, or
//   - both runs change a field that the function rollback has left as it was.
func repeatsWork(e *core.Entry, s *script.Script, st *current.State, from int) bool {
	space, mark := st.Space, st.Space.Mark()
	changes := func(since int) map[Row]written {
		all := map[Row]written{}
		for _, w := range changesSince(space, space.WritesWithoutCuts, since) {
			if s.Number(w.Collection) >= 0 {
				w.now = strings.Clone(w.now)
				all[Row{w.Collection, w.Key}] = w
			}
		}
		return all
	}
	run := func() (_ map[Row]written, ok bool) {
		since := space.Mark()
		s.ContinueDraws(st.Writer)
		r := callWithVersion(s, e, space, st.Effects, script.Migrate, from)
		return changes(since), r.Failure == nil
	}
	defer space.KeepMisses(len(space.Misses()))
	defer st.Effects.Rewind(st.Effects.Position())
	defer space.Rollback(mark)
	s.Group = st.Writer.Group
	st.BoundMigration(s)
	mended := changes(0)
	first, ok := run()
	if !ok {
		return true
	}
	second, _ := run() // the writes before a failure count
	for row, w := range first {
		before := w.Before
		if m, ok := mended[row]; ok {
			before = m.Before
		}
		again, ok := second[row]
		isUnmended := w.Before != "" && len(mended) == 0
		if isUnmended || ok && changesKeptField(before, w.Before, w.now, again.now) {
			return true
		}
	}
	return false
}

// changesKeptField reports whether a scalar, at any depth of a value, is the same before and after
// the function rollback, and then changes in each of two runs of migrate.
func changesKeptField(before, after, once, twice string) bool {
	if after == "" || once == after || twice == once {
		return false
	} else if IsScalar(after) {
		return after == before
	}
	was, first, second := fieldsOf(before), fieldsOf(once), fieldsOf(twice)
	for key, val := range fieldsOf(after) {
		if changesKeptField(was[key], val, first[key], second[key]) {
			return true
		}
	}
	return false
}

// fieldsOf returns the encoded values of a stored table by their encoded keys. What is stored has
// been checked, so errors are not.
func fieldsOf(stored string) map[string]string {
	fields, r := map[string]string{}, value.NewReader(script.Raw(stored))
	next := func() string {
		from := r.Pos()
		_ = r.Skip()
		return stored[from:r.Pos()]
	}
	head, _ := r.Next()
	for i := range head.Len {
		switch head.Kind {
		case value.Map:
			key := next()
			fields[key] = next()
		case value.Array:
			fields[string(value.AppendNumber(nil, float64(i+1)))] = next()
		}
	}
	return fields
}
