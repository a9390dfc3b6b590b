package upkeep

import (
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/watch"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Sweeper deletes the rows that have expired, and those whose owner is gone.
type Sweeper struct {
	*current.State
	observers *watch.Observers
	executing *current.Executing

	expiry  atomic.Int64  // when the next row expires, in milliseconds, or effects.Never
	expired atomic.Uint64 // see LastExpiry
	mayFree int           // rows that the current entry may still free; see FreePaced
	page    []state.Pair
}

// NewSweeper returns the Sweeper of a state.
func NewSweeper(st *current.State, o *watch.Observers, x *current.Executing) Sweeper {
	return Sweeper{State: st, observers: o, executing: x}
}

// BeforeEntry deletes expired rows, and rows without an owner.
func (s *Sweeper) BeforeEntry(e *core.Entry) {
	if now := e.Time / 1e6; s.expiry.Load() <= now {
		s.removeExpired(e, now)
	}
	s.mayFree = rowsFreed
	s.FreeUnpaced()
}

// Rows expire by the time of the log. Before an entry is executed, all rows are deleted whose time
// it has reached, so that no command reads them, on any replica. If no other entry comes in time,
// the timekeeper proposes @fire.
//
// The number of rows that one entry deletes has no limit, although a million rows delay it by some
// seconds. With a limit, commands would count and read expired rows. A map's methods set and add
// keep a row's time of expiry, so what they write to an expired one would be deleted soon after.

// NextExpiry returns when the next row expires, in milliseconds, or effects.Never. It may be called
// from any goroutine.
func (s *Sweeper) NextExpiry() int64 { return s.expiry.Load() }

// LastExpiry returns the last entry that deleted expired rows. It may be called from any goroutine.
func (s *Sweeper) LastExpiry() core.Index { return core.Index(s.expired.Load()) }

// FindExpiry finds out when the next row expires.
func (s *Sweeper) FindExpiry() {
	next := int64(effects.Never)
	for _, c := range s.Writer.Companions {
		if c.What != script.ExpiryTimes || s.Live.Len(c.At) == 0 {
			continue
		}
		if ms, ok := s.Live.Least(c.At); ok {
			next = min(next, int64(ms))
		}
	}
	if s.expiry.Load() != next { // a store waits for all writes of the command to reach the cache
		s.expiry.Store(next)
	}
}

// soonest returns the n rows of a map that expire next. The result is valid until the next call.
func (s *Sweeper) soonest(c script.Companion, n int) []state.Pair {
	order := state.Order{Number: c.At, By: state.ByValue}
	s.page = s.Live.Slice(s.page[:0], order, 0, n, false)
	return s.page
}

// timeOf decodes the time at which a row expires.
func timeOf(val string) int64 {
	r := value.NewReader(script.Raw(val))
	t, _ := r.Next() // what is stored has been checked
	return int64(t.Number)
}

// removeExpired deletes the rows that have expired, or extends their leases, and commits.
func (s *Sweeper) removeExpired(e *core.Entry, now int64) {
	s.executing.Set(e.Index, names.Expiry, "")
	s.expired.Store(uint64(e.Index))
	for _, c := range s.Writer.Companions {
		for more := c.What == script.ExpiryTimes; more; {
			page := s.soonest(c, script.PageSize)
			more = len(page) == script.PageSize
			for _, p := range page {
				if timeOf(p.Val) > now {
					more = false
					break
				}
				if !s.Writer.ExtendLease(s.Space, e, c.Of, script.Raw(p.Key)) {
					s.Writer.RemoveRow(s.Space, s.Live, c.Of, script.Raw(p.Key))
				}
			}
			s.observers.Observe(e, s.Writer, s.Space)
			s.Space.Commit()
		}
	}
	s.FindExpiry()
}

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
// While rows are left, Machine.NextTimer is due, and each @fire deletes RowsFired more.

// The numbers of rows without an owner that an entry deletes. A deleted owner counts as a row.
const (
	rowsFreed = 512
	RowsFired = 4096
)

// IsPaced reports whether rows are freed after commands.
func (s *Sweeper) IsPaced() bool { return s.Writer.Rules.PacedFreeing && len(s.Writer.Owned) > 0 }

// FreeUnpaced deletes rowsFreed rows of each owning map, unless rows are freed after commands.
func (s *Sweeper) FreeUnpaced() {
	if s.Writer.Rules.PacedFreeing {
		return
	}
	for _, c := range s.Writer.Companions {
		if c.What == script.DeletedRows {
			s.freeRows(c, rowsFreed)
		}
	}
}

// OwnedRows returns the number of owned rows and of their owners, deleted ones included.
func (s *Sweeper) OwnedRows() (n int) {
	for _, number := range s.Writer.Owned {
		n += s.Live.Len(number)
	}
	return n
}

// FreePaced adds n rows to those that the entry may still delete, and deletes them.
func (s *Sweeper) FreePaced(n int) {
	s.mayFree += max(0, n)
	for _, c := range s.Writer.Companions {
		for c.What == script.DeletedRows && s.mayFree > 0 && s.Live.Len(c.At) > 0 {
			s.mayFree -= s.freeRows(c, min(s.mayFree, rowsFreed))
		}
	}
}

// freeRows deletes up to most rows of the deleted owners in c, commits, and returns their number.
func (s *Sweeper) freeRows(c script.Companion, most int) int {
	if s.Live.Len(c.At) == 0 {
		return 0
	}
	left := most
	for left > 0 && s.Live.Len(c.At) > 0 {
		left = s.freeRowsOfOne(c, left)
	}
	s.Space.Commit()
	return most - left
}

// freeRowsOfOne deletes up to left rows of the first deleted owner, and returns the remainder.
func (s *Sweeper) freeRowsOfOne(c script.Companion, left int) int {
	gone := s.Live.Page(nil, c.At, "", "", 1)[0].Key
	row, _, _ := state.SplitKey(gone)
	for i := range s.Writer.Collections {
		if s.Writer.Collections[i].Of != c.Of+1 {
			continue
		}
		for _, p := range s.Live.Page(nil, i, row, row+state.BehindRank, left) {
			s.Space.Set(i, script.Raw(p.Key), nil)
			left--
		}
	}
	if left > 0 {
		s.Space.Set(c.At, script.Raw(gone), nil)
		left--
	}
	return left
}
