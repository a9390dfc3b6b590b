package sim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The rules of conversionsChecker.
const (
	ruleConverted = "a script sees converted rows"
	ruleFaithful  = "a row is converted once"
	ruleLossless  = "a migration loses no field"
)

// conversionsChecker checks the rows that machines/application.lua reads, wherever the steps of a
// conversion are. Each has the form of the running version, or, after a rollback in a language
// before 13, that of a later one. It is what was written, with each change of form applied once. A
// read fails only for a row that cannot be converted.
type conversionsChecker struct {
	Bystander
	applied *appliedChecker
}

func newConversionsChecker(a *appliedChecker) Observer { return &conversionsChecker{applied: a} }

// Checkpoint implements Observer.
func (c *conversionsChecker) Checkpoint() { judgeApplication(c.applied, c.judge) }

func (c *conversionsChecker) judge(
	m *applicationModel, call modelCall, r *core.Result, at core.Index,
) {
	if m.hasLedger && (call.name == reserved.Push || call.name == reserved.Rollback) {
		c.judgeChange(m, r, at)
	}
	if !slices.Contains([]string{"row", "group", "regroup", "move"}, call.name) {
		return
	}
	w, read, rows := c.applied.s.w, m.read(call), rowsIn(r)
	if r.Failure != nil {
		w.countFeature(featureUnconvertible)
		if call.name == "group" && hasTags(m.version) {
			read = append(read, m.tagged(integer(call.arg(0)))...)
		}
		isUnconvertible := func(r modelRow) bool { return r.p }
		if codeOf(r) != scripting.Error || !slices.ContainsFunc(read, isUnconvertible) {
			w.Fail(ruleConverted, "%s %v at index %d: %v", call.name, call.args, at, r.Failure)
		}
		return
	}
	if call.name != "move" && call.name != "group" && !slices.Equal(keysOf(rows), keysOf(read)) {
		w.Fail(ruleFaithful, "%s %v at index %d: got %+v, want %+v", call.name, call.args, at, rows, read)
	}
	for _, got := range rows {
		switch want := m.rows[got.key].in(got.f); {
		case got.f < m.version || got.f > m.highest:
			w.Fail(ruleConverted, "version %d reads %+v at index %d", m.version, got, at)
		case got != want:
			w.Fail(ruleFaithful, "at index %d: got %+v, want %+v", at, got, want)
		case got.f > m.version:
			w.countFeature(featureLaterForm)
		}
	}
}

// judgeChange checks a push or a rollback that applies or reverses migrations within its entry.
func (c *conversionsChecker) judgeChange(m *applicationModel, r *core.Result, at core.Index) {
	w, version := c.applied.s.w, integer(fieldsOf(r)["version"])
	if r.Failure != nil || len(m.rows) == 0 {
		return
	}
	switch {
	case len(m.rows) > deploy.MaxInEntry:
		w.countFeature(featureMigratedInSteps)
		return
	case version > m.version:
		w.countFeature(featureMigrated)
	case version < m.version:
		w.countFeature(featureReversed)
	}
	for _, row := range m.rows {
		if row.p {
			w.Fail(ruleLossless, "version %d takes over %+v at index %d", version, row, at)
			return
		}
	}
}
