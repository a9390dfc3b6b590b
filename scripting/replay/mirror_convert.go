package replay

import (
	"slices"

	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// A candidate without new migrations has the real rows as they are stored, and follows the real
// conversions. One with new migrations begins after these have ended. All its rows then have its
// own form, and each real write is converted on its way.
//
// A row that cannot be converted stays as it is. Report.Refusal names it, if it lasts.

// firstNew returns the number of the migrations of s that the data of the real script has had.
func firstNew(s, real *script.Script) int {
	for i, m := range s.Migrations {
		isSame := func(had script.Migration) bool { return had.ID() == m.ID() }
		if m.Since > real.Version || m.Since == 0 && !slices.ContainsFunc(real.Migrations, isSame) {
			return i
		}
	}
	return len(s.Migrations)
}

// newMigrations returns those that the real rows lack.
func (m *mirror) newMigrations() []script.Migration { return m.s.Migrations[m.level:] }

// finishConversions converts the maps that the new migrations have left to the background.
func (m *mirror) finishConversions() {
	live := m.to.Live()
	for _, c := range m.s.Companions {
		if c.What != script.Converting || live.Len(c.At) == 0 || len(m.newMigrations()) == 0 {
			continue
		}
		marks, _ := m.s.Companion(c.Of, script.Written)
		script.Walk(live, c.Of, func(row state.Pair) {
			key := []byte(row.Key)
			m.to.Set(c.Of, key, script.Raw(m.converted(c.Of, row, m.s.Level(live, c.Of, row.Key))))
			m.to.Set(marks, key, nil)
		})
		m.to.Set(c.At, m.s.Single, nil)
	}
	m.to.Commit()
}

// converted returns a row of a level in the candidate's form.
func (m *mirror) converted(number int, row state.Pair, level int) string {
	for i := level; i < len(m.s.Migrations) && row.Val != ""; i++ {
		if !m.s.Migrations[i].HasConvert(number) {
			continue
		}
		m.s.Reset()
		val, _, f := m.s.Migrator.StepRow(script.RowStep{Migration: i}, number, row)
		if f != nil {
			break
		}
		row.Val = val
	}
	return row.Val
}

// convertedChanges returns the writes of a real call in the candidate's form.
func (m *mirror) convertedChanges(changes []journal.Change) []journal.Change {
	if len(m.newMigrations()) == 0 {
		return changes
	}
	changes = slices.Clone(changes)
	for i, c := range changes {
		for _, x := range []*journal.Content{&changes[i].Before, &changes[i].After} {
			x.Value = m.converted(m.s.Number(c.Collection), state.Pair{Key: c.Key, Val: x.Value}, m.level)
		}
	}
	return changes
}
