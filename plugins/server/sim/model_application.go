package sim

import (
	"cmp"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// applicationModel is the map of machines/application.lua on a plain map. It has neither indexes
// nor cursors, and keeps each row in the form in which it was written.
type applicationModel struct {
	rows    map[int]modelRow
	version int // of the running script
	highest int // of all that have run, and whose forms rows may have

	hasLedger bool // a rollback reverts the rows
}

// modelRow is a row; the machine explains its fields. u is -1 if the row has none.
type modelRow struct {
	key, g, n, u, f, c int
	p                  bool
}

// integer returns a decoded number, or -1 for other values.
func integer(v any) int {
	switch n := v.(type) {
	case int64:
		return int(n)
	case float64:
		return int(n)
	}
	return -1
}

func rowOf(key, row any) modelRow {
	t, _ := row.(map[string]any)
	return modelRow{integer(key), integer(t["g"]), integer(t["n"]), integer(t["u"]), integer(t["f"]),
		integer(t["c"]), t["p"] == true}
}

// in returns the row in a later form.
func (r modelRow) in(form int) modelRow {
	for r.f < form {
		r.f++
		r.c = (r.c*3 + r.f) % 101
	}
	return r
}

// backIn returns the row in an earlier form.
func (r modelRow) backIn(form int) modelRow {
	for ; r.f > form; r.f-- {
		r.c = (r.c + 101 - r.f%101) * 34 % 101
	}
	return r
}

// fieldsOf returns the fields of a result.
func fieldsOf(r *core.Result) map[string]any {
	fields, _ := decoded(string(r.Value)).(map[string]any)
	return fields
}

// rowsIn returns the rows in a result.
func rowsIn(r *core.Result) (rows []modelRow) {
	list, _ := fieldsOf(r)["rows"].([]any)
	for _, element := range list {
		if pair, _ := element.([]any); len(pair) == 2 {
			rows = append(rows, rowOf(pair[0], pair[1]))
		}
	}
	return rows
}

// judgeApplication calls judge with each command and each answered query of a world that runs the
// machine, with the model as it was before.
func judgeApplication(
	c *appliedChecker, judge func(*applicationModel, modelCall, *core.Result, core.Index),
) {
	if c.s.w.application == nil {
		return
	}
	m := &applicationModel{
		rows: map[int]modelRow{}, hasLedger: c.s.w.Options.Language >= ledgerLanguage,
	}
	c.replay(func(a *appliedEntry) {
		call := decodeCall(a.entry.Data, "", &a.entry)
		judge(m, call, &a.result, a.entry.Index)
		if a.result.Failure == nil {
			m.apply(call, &a.result)
		}
	}, func(op *Operation) {
		if m.version > 0 || codeOf(&op.Reply.Result) != scripting.NoScript { // a host that is behind
			judge(m, decodeCall(op.Data, "", nil), &op.Reply.Result, op.Reply.Index)
		}
	})
}

// codeOf returns the code of a failure, or an empty string for a success.
func codeOf(r *core.Result) string {
	if r.Failure == nil {
		return ""
	}
	return r.Failure.Code
}

// apply executes a command that has succeeded.
func (m *applicationModel) apply(c modelCall, r *core.Result) {
	key := integer(c.arg(0))
	row, exists := m.rows[key]
	switch c.name {
	case reserved.Install, reserved.Push, reserved.Rollback:
		m.version = integer(fieldsOf(r)["version"])
		m.highest = max(m.highest, m.version)
		if m.hasLedger && m.highest > m.version {
			m.highest = m.version
			for k, row := range m.rows {
				m.rows[k] = row.backIn(m.version)
			}
		}
	case "fill":
		for k := 1; k <= key && decoded(string(r.Value)) == true; k++ {
			m.rows[k] = modelRow{key: k, g: k % 50, n: k % 37, u: -1, f: m.version, c: k % 100}
		}
	case "write":
		row = rowOf(c.arg(0), c.arg(1))
		row.f = m.version
		m.rows[key] = row
	case "remove":
		delete(m.rows, key)
	case "move":
		delete(m.rows, key)
		if exists {
			row.key = integer(c.arg(1))
			m.rows[row.key] = row
		}
	case "regroup":
		row.g = integer(c.arg(1))
		if exists {
			m.rows[key] = row
		}
	}
}

// read returns the rows that a call reads, in the order of its result. It sorts them anew.
func (m *applicationModel) read(c modelCall) (rows []modelRow) {
	first := integer(c.arg(0))
	switch c.name {
	case "move", "regroup":
		if row, ok := m.rows[first]; ok {
			return []modelRow{row}
		}
	case "row":
		for key := first; key <= filledRows && len(rows) == 0; key++ {
			if row, ok := m.rows[key]; ok {
				rows = append(rows, row)
			}
		}
	case "group":
		for row := range maps.Values(m.rows) {
			if m.rank(row)[0] == first {
				rows = append(rows, row)
			}
		}
		slices.SortFunc(rows, func(a, b modelRow) int {
			x, y := m.rank(a), m.rank(b)
			return slices.Compare(x[:], y[:])
		})
		if c.arg(1) == true {
			slices.Reverse(rows)
		}
	}
	return rows
}

// tagged returns the rows with a tag, in the order of the index tag.
func (m *applicationModel) tagged(tag int) (rows []modelRow) {
	for row := range maps.Values(m.rows) {
		if row.g == tag || row.n == tag {
			rows = append(rows, row)
		}
	}
	slices.SortFunc(rows, func(a, b modelRow) int { return cmp.Or(a.g-b.g, a.key-b.key) })
	return rows
}

// rank returns the fields of a row in the index group of the running script, and its key.
func (m *applicationModel) rank(r modelRow) [3]int {
	switch m.version % 3 {
	case 1:
		return [3]int{r.g, r.n, r.key}
	case 2:
		return [3]int{r.n, r.g, r.key}
	}
	return [3]int{r.g, 0, r.key}
}

// hasTags reports whether a version of the script has the index tag, in a language that allows it.
func hasTags(version int) bool { return version%3 != 0 }

// hasUnique reports whether a version of the script has the unique index.
func hasUnique(version int) bool { return version%3 == 0 }
