package takeover

import (
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// This file only replays the entries of release 0.9 and earlier, and serves a cluster that has not
// run cluster upgrade. Its results must never change. change.go has the present rules.

// A rollback may leave the data migrated, and the next migrate cannot tell that from its argument.
// So the rollback records the version, and later pushes check it. It does not matter whether
// migrate has run: a machine that was created with a version also has rows of its form.
//
// The record is part of the state, so these rules must never change for a feature level.

// migratedLanguage is the first version of the language whose rollbacks are recorded below
// core.LevelLeftMigrations. At those levels, a rollback that calls a function is not recorded.
const migratedLanguage = 12

// StaysMigrated reports whether a rollback from running to an earlier version is to be recorded:
// a migrate from that version has work to do on the present rows. If the function rollback has run,
// its writes are not committed yet.
func StaysMigrated(
	e *core.Entry, level core.FeatureLevel, running *installed.Script, st *current.State, to int,
	hasRunRollback bool,
) (bool, error) {
	recordsAtAnyLevel := running.Language >= migratedLanguage && !hasRunRollback
	mayRecord := recordsAtAnyLevel || level >= core.LevelLeftMigrations
	if !mayRecord || running.Version == to || !st.Writer.Has(script.Migrate) {
		return false, nil
	}
	s, err := running.NewUnrecorded()
	switch {
	case err != nil:
		return false, err
	case hasRunRollback, running.Language == installed.OldestLanguage: // its pcall defeats hasEffect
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

const (
	// stampShift changes every part of a date, from the year to the second.
	stampShift = 400*24*time.Hour + time.Hour + time.Minute + time.Second
	// maxCutRows is the most rows of deleted ranges that are compared. No limit of a call bounds them.
	maxCutRows = 100_000
)

// repeatsWork reports whether the function rollback has left work of migrate in the state. s is of
// no use afterwards. Work is left in these cases:
//
//   - migrate fails.
//   - migrate adds to pending timers, of which the function rollback has changed none.
//   - migrate changes a field that the function rollback has left as it was. A stamp does not
//     count, which is a field that would get another value in a later entry.
func repeatsWork(e *core.Entry, s *script.Script, st *current.State, from int) bool {
	s.Group = st.Writer.Group
	st.BoundMigration(s) // as for a push; s is dropped
	mended := changedRows(s, st.Space, 0)
	keepsTimers := st.Effects.TimerBytes() > 0 && st.Effects.Space().Mark() == 0
	now := tryOnce(e, s, st, from)
	repeatsTimers := now.addsTimers && keepsTimers
	if now.hasFailed || repeatsTimers {
		return true
	} else if !changesKept(mended, now.rows, nil) {
		return false
	}
	later := *e
	later.Index, later.Time = e.Index+1, e.Time+int64(stampShift)
	return changesKept(mended, now.rows, tryOnce(&later, s, st, from).rows)
}

// changesKept reports whether forms.changesKeptField holds for any of the migrated rows.
func changesKept(mended, migrated, later map[Row]change) bool {
	for row, c := range migrated {
		f := forms{c.before, c.before, c.after, c.after}
		if m, ok := mended[row]; ok {
			f.original = m.before
		}
		if l, ok := later[row]; ok {
			f.later = l.after
		}
		if f.changesKeptField() {
			return true
		}
	}
	return false
}

// change has two stored values of a row. An empty one stands for no row.
type change struct{ before, after string }

// changedRows returns the changes since a mark in the collections of s.
func changedRows(s *script.Script, space *state.Space, mark int) map[Row]change {
	all, writes := map[Row]change{}, space.Writes
	if space.Cuts.CutRows(mark) > maxCutRows {
		writes = space.WritesWithoutCuts
	}
	for _, w := range changesSince(space, writes, mark) {
		if s.Number(w.Collection) >= 0 {
			all[Row{w.Collection, strings.Clone(w.Key)}] = change{w.Before, strings.Clone(w.now)}
		}
	}
	return all
}

// run is what a run of migrate does.
type run struct {
	rows                  map[Row]change
	addsTimers, hasFailed bool
}

// tryOnce runs migrate, and undoes the run.
func tryOnce(e *core.Entry, s *script.Script, st *current.State, from int) run {
	mark, timers := st.Space.Mark(), st.Effects.TimerBytes()
	defer st.Space.KeepMisses(len(st.Space.Misses()))
	defer st.Effects.Rewind(st.Effects.Position())
	defer st.Space.Rollback(mark)
	s.ContinueDraws(st.Writer)
	if callWithVersion(s, e, st.Space, st.Effects, script.Migrate, from).Failure != nil {
		return run{hasFailed: true}
	}
	return run{rows: changedRows(s, st.Space, mark), addsTimers: st.Effects.TimerBytes() > timers}
}

// forms has the stored values of a row, or of a field.
type forms struct {
	original, rolledBack string // before and after the function rollback
	migrated, later      string // after migrate, in the entry of the rollback and in a later one
}

// changesKeptField reports whether migrate changes a scalar, at any depth, that the function
// rollback has left as it was, and that is no stamp.
func (f forms) changesKeptField() bool {
	if f.rolledBack == "" || f.migrated == f.rolledBack {
		return false
	} else if IsScalar(f.rolledBack) {
		return f.rolledBack == f.original && f.later == f.migrated
	}
	original, migrated, later := fieldsOf(f.original), fieldsOf(f.migrated), fieldsOf(f.later)
	for key, val := range fieldsOf(f.rolledBack) {
		if (forms{original[key], val, migrated[key], later[key]}).changesKeptField() {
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
