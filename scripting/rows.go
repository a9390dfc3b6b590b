package scripting

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// A row may own maps: those that are declared with {of = its map}. One collection has the rows of
// all owners. The id of the owner is a prefix of their keys; see state.AppendRow. A companion maps
// the key of the owner to its id. So renaming or deleting the owner takes constant time; rows whose
// owner is gone cannot be reached, and later entries delete them.
//
// That is replicated. In version 6 of the language, rowsFreed rows of each owning map are deleted
// before each entry and each command of a batch, however many these add. With
// lua.Rules.PacedFreeing, rows are deleted after each command that succeeds:
//
//   - as many as the command has added, so that their total does not grow while some wait;
//   - rowsFreed more for each entry, so that a small owner needs no further entry.
//
// While rows are left, NextTimer is due, and each @fire deletes rowsFired more.

// The numbers of rows without an owner that an entry deletes. A deleted owner counts as a row.
const (
	rowsFreed = 512
	rowsFired = 4096
)

// IsFreeing reports whether rows whose owner is gone are left. The next entry may then change the
// digest even if its command fails.
func (m *Machine) IsFreeing() bool {
	return slices.ContainsFunc(m.writer.Companions, func(c script.Companion) bool {
		return c.What == script.DeletedRows && m.live.Len(c.At) > 0
	})
}

// isPaced reports whether rows are freed after commands.
func (m *Machine) isPaced() bool { return m.writer.Rules.PacedFreeing && len(m.writer.Owned) > 0 }

// freeUnpaced deletes rowsFreed rows of each owning map, unless rows are freed after commands.
func (m *Machine) freeUnpaced() {
	if m.writer.Rules.PacedFreeing {
		return
	}
	for _, c := range m.writer.Companions {
		if c.What == script.DeletedRows {
			m.freeRows(c, rowsFreed)
		}
	}
}

// ownedRows returns the number of owned rows and of their owners, deleted ones included.
func (m *Machine) ownedRows() (n int) {
	for _, number := range m.writer.Owned {
		n += m.live.Len(number)
	}
	return n
}

// freePaced adds n rows to those that the entry may still delete, and deletes them.
func (m *Machine) freePaced(n int) {
	m.mayFree += max(0, n)
	for _, c := range m.writer.Companions {
		for c.What == script.DeletedRows && m.mayFree > 0 && m.live.Len(c.At) > 0 {
			m.mayFree -= m.freeRows(c, min(m.mayFree, rowsFreed))
		}
	}
}

// freeRows deletes up to most rows of the deleted owners in c, commits, and returns their number.
func (m *Machine) freeRows(c script.Companion, most int) int {
	if m.live.Len(c.At) == 0 {
		return 0
	}
	left := most
	for left > 0 && m.live.Len(c.At) > 0 {
		left = m.freeRowsOfOne(c, left)
	}
	m.space.Commit()
	return most - left
}

// freeRowsOfOne deletes up to left rows of the first deleted owner, and returns the remainder.
func (m *Machine) freeRowsOfOne(c script.Companion, left int) int {
	gone := m.live.Page(nil, c.At, "", "", 1)[0].Key
	row, _, _ := state.SplitKey(gone)
	for i := range m.writer.Collections {
		if m.writer.Collections[i].Of != c.Of+1 {
			continue
		}
		for _, p := range m.live.Page(nil, i, row, row+state.BehindRank, left) {
			m.space.Set(i, script.Raw(p.Key), nil)
			left--
		}
	}
	if left > 0 {
		m.space.Set(c.At, script.Raw(gone), nil)
		left--
	}
	return left
}

// beforeEntry deletes expired rows, and rows without an owner.
func (m *Machine) beforeEntry(e *core.Entry) {
	if now := e.Time / 1e6; m.expiry.Load() <= now {
		m.removeExpired(e, now)
	}
	m.mayFree = rowsFreed
	m.freeUnpaced()
}
