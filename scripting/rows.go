package scripting

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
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

// sweeper deletes the rows that have expired, and those whose owner is gone.
type sweeper struct {
	*active
	observers *watch.Observers
	executing *executing

	expiry  atomic.Int64  // when the next row expires, in milliseconds, or effects.Never
	expired atomic.Uint64 // see LastExpiry
	mayFree int           // rows that the current entry may still free; see freePaced
	page    []state.Pair
}

// newSweeper returns the Sweeper of a state.
func newSweeper(a *active, o *watch.Observers, x *executing) sweeper {
	return sweeper{active: a, observers: o, executing: x}
}

// IsFreeing reports whether rows whose owner is gone are left. The next entry may then change the
// digest even if its command fails.
func (m *Machine) IsFreeing() bool {
	return slices.ContainsFunc(m.writer.Companions, func(c script.Companion) bool {
		return c.What == script.DeletedRows && m.live.Len(c.At) > 0
	})
}

// isPaced reports whether rows are freed after commands.
func (s *sweeper) isPaced() bool { return s.writer.Rules.PacedFreeing && len(s.writer.Owned) > 0 }

// freeUnpaced deletes rowsFreed rows of each owning map, unless rows are freed after commands.
func (s *sweeper) freeUnpaced() {
	if s.writer.Rules.PacedFreeing {
		return
	}
	for _, c := range s.writer.Companions {
		if c.What == script.DeletedRows {
			s.freeRows(c, rowsFreed)
		}
	}
}

// ownedRows returns the number of owned rows and of their owners, deleted ones included.
func (s *sweeper) ownedRows() (n int) {
	for _, number := range s.writer.Owned {
		n += s.live.Len(number)
	}
	return n
}

// freePaced adds n rows to those that the entry may still delete, and deletes them.
func (s *sweeper) freePaced(n int) {
	s.mayFree += max(0, n)
	for _, c := range s.writer.Companions {
		for c.What == script.DeletedRows && s.mayFree > 0 && s.live.Len(c.At) > 0 {
			s.mayFree -= s.freeRows(c, min(s.mayFree, rowsFreed))
		}
	}
}

// freeRows deletes up to most rows of the deleted owners in c, commits, and returns their number.
func (s *sweeper) freeRows(c script.Companion, most int) int {
	if s.live.Len(c.At) == 0 {
		return 0
	}
	left := most
	for left > 0 && s.live.Len(c.At) > 0 {
		left = s.freeRowsOfOne(c, left)
	}
	s.space.Commit()
	return most - left
}

// freeRowsOfOne deletes up to left rows of the first deleted owner, and returns the remainder.
func (s *sweeper) freeRowsOfOne(c script.Companion, left int) int {
	gone := s.live.Page(nil, c.At, "", "", 1)[0].Key
	row, _, _ := state.SplitKey(gone)
	for i := range s.writer.Collections {
		if s.writer.Collections[i].Of != c.Of+1 {
			continue
		}
		for _, p := range s.live.Page(nil, i, row, row+state.BehindRank, left) {
			s.space.Set(i, script.Raw(p.Key), nil)
			left--
		}
	}
	if left > 0 {
		s.space.Set(c.At, script.Raw(gone), nil)
		left--
	}
	return left
}

// beforeEntry deletes expired rows, and rows without an owner.
func (s *sweeper) beforeEntry(e *core.Entry) {
	if now := e.Time / 1e6; s.expiry.Load() <= now {
		s.removeExpired(e, now)
	}
	s.mayFree = rowsFreed
	s.freeUnpaced()
}
