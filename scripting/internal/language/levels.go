package language

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/rowdiff"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/lua"
)

// CallMigration implements script.Migrator.
func (s *interpreter) CallMigration(i int, kind script.Kind) core.Result {
	name, fn := "migrate", s.migrations[i].migrate
	if kind == script.Rollback {
		name, fn = "rollback", s.migrations[i].rollback
	}
	s.others[kind] = fn
	defer func() { s.others[kind] = lua.Value{} }()
	return s.Invoke(kind, name, &script.Call{})
}

// isMigrating reports whether CallMigration runs. Types and indexes are checked after the last one.
func (s *interpreter) isMigrating() bool {
	return s.Rules.Migrations && s.function != "" &&
		(s.kind == script.Migrate || s.kind == script.Rollback)
}

// StepRow implements script.Migrator.
func (s *interpreter) StepRow(
	step script.RowStep, number int, row state.Pair,
) (val string, loss *script.Difference, failure *core.Failure) {
	failure = s.alone(func(f *lua.Frame) { val, loss = s.step(f, step, number, row) })
	return val, loss, failure
}

// ConvertRow implements script.Migrator.
func (s *interpreter) ConvertRow(
	number int, row state.Pair, level int,
) (val string, failure *core.Failure) {
	failure = s.alone(func(f *lua.Frame) { val = s.convertFrom(f, number, row, level) })
	return val, failure
}

// convertFrom takes a row from a level to that of the running function. Its errors have no values,
// since the caller may have no right to see them.
func (s *interpreter) convertFrom(f *lua.Frame, number int, row state.Pair, level int) string {
	for i := level; i < s.CallLevel(); i++ {
		m := &s.Migrations[i]
		if !m.HasConvert(number) {
			continue
		}
		step := script.RowStep{Migration: i, Discards: m.Discards, KeepsRank: true}
		var loss *script.Difference
		switch row.Val, loss = s.step(f, step, number, row); {
		case loss == nil:
		case loss.Order != "":
			f.Raisef("migration '%s' changes a field of the index '%s'", m.Name, loss.Order)
		case loss.IsAddition():
			f.Raisef("the reverse of '%s' leaves %s in a row", m.Name, loss.Name)
		default:
			f.Raisef("migration '%s' loses %s in a row", m.Name, loss.Name)
		}
	}
	return row.Val
}

// step runs one function of a migration on a row, and the other one on the result.
func (s *interpreter) step(
	f *lua.Frame, step script.RowStep, number int, row state.Pair,
) (string, *script.Difference) {
	m, c := &s.Migrations[step.Migration], &s.Collections[number]
	functions := &s.migrations[step.Migration]
	there, back := functions.convert[number], functions.revert[number]
	field, other := "convert", "revert"
	if step.IsBack {
		there, back, field, other = back, there, other, field
	}
	next := s.callConverter(f, there, field, number, row)
	if step.KeepsRank {
		if order := s.changedOrder(f, c, row, next); order != "" {
			return next, &script.Difference{Name: c.Name, Order: order}
		}
	}
	again := next
	if !m.IsOneWay {
		again = s.callConverter(f, back, other, number, state.Pair{Key: row.Key, Val: next})
	}
	f.Charge(rankSteps(row.Val)+rankSteps(again), 0)
	rule := rowdiff.Rule{Discards: step.Discards, MayAdd: m.IsOneWay}
	return next, rule.Loss(c.Name, row.Val, again)
}
