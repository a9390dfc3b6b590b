package sim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The rules of indexesChecker.
const (
	ruleSorted = "an index is sorted"
	ruleWhole  = "an index is whole"
	ruleUnique = "an index is unique"
	ruleTagged = "adjacent pages of an index over a list add up"
)

// indexesChecker checks the indexes of machines/application.lua, however builds, pushes, rollbacks
// and restarts have interleaved. No script sees half an index: it has as many rows as the map. Its
// pages equal a plain sort of the rows. A write, a push or a rollback fails with duplicate if and
// only if two rows would have the same fields in a unique index. An index over a list has each row
// once for each distinct element, and pages that end with through leave no row between them.
type indexesChecker struct {
	Bystander
	applied *appliedChecker
}

func newIndexesChecker(a *appliedChecker) Observer { return &indexesChecker{applied: a} }

// Checkpoint implements Observer.
func (c *indexesChecker) Checkpoint() { judgeApplication(c.applied, c.judge) }

func (c *indexesChecker) judge(m *applicationModel, call modelCall, r *core.Result, at core.Index) {
	w, code := c.applied.s.w, codeOf(r)
	switch {
	case call.name == "group" && code == "":
		if got := integer(fieldsOf(r)["count"]); got != len(m.rows) {
			w.Fail(ruleWhole, "at index %d it has %d rows, want %d", at, got, len(m.rows))
		}
		if got, want := keysOf(rowsIn(r)), keysOf(m.read(call)); !slices.Equal(got, want) {
			w.Fail(ruleSorted, "group %v of version %d at index %d: got the keys %v, want %v", call.args,
				m.version, at, got, want)
		}
		if list, ok := fieldsOf(r)["tagged"].([]any); ok {
			c.judgeTagged(m, call, list, at)
		}
	case call.name == "write":
		row := rowOf(call.arg(0), call.arg(1))
		if want := hasUnique(m.version) && m.hasTwin(row); want != (code == scripting.Duplicate) {
			w.Fail(ruleUnique, "write %+v at index %d: got %q; is a duplicate: %t", row, at, code, want)
		}
	case call.name != reserved.Push && call.name != reserved.Rollback:
	case code == scripting.Duplicate:
		w.countFeature(featureDuplicate)
		if !m.hasDuplicates() {
			w.Fail(ruleUnique, "%s at index %d: got %v, but there are none", call.name, at, r.Failure)
		}
	case code == "" && hasUnique(integer(fieldsOf(r)["version"])) && m.hasDuplicates():
		w.Fail(ruleUnique, "%s at index %d succeeds with duplicates", call.name, at)
	}
}

func (c *indexesChecker) judgeTagged(
	m *applicationModel, call modelCall, list []any, at core.Index,
) {
	w, rows := c.applied.s.w, m.tagged(integer(call.arg(0)))
	if call.arg(1) == true {
		slices.Reverse(rows)
	}
	isKey := func(got any, want modelRow) bool { return integer(got) == want.key }
	w.countFeature(featureTagged)
	if !slices.EqualFunc(list, rows, isKey) {
		w.Fail(ruleTagged, "tag %v at index %d: got the keys %v, want %v", call.args, at, list,
			keysOf(rows))
	}
}

func keysOf(rows []modelRow) (keys []int) {
	for _, r := range rows {
		keys = append(keys, r.key)
	}
	return keys
}

// hasTwin reports whether another row has the same field of the unique index.
func (m *applicationModel) hasTwin(row modelRow) bool {
	if row.u < 0 {
		return false
	}
	for _, other := range m.rows {
		if other.u == row.u && other.key != row.key {
			return true
		}
	}
	return false
}

func (m *applicationModel) hasDuplicates() bool {
	for _, row := range m.rows {
		if m.hasTwin(row) {
			return true
		}
	}
	return false
}
