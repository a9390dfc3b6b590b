package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// Rows expire by the time of the log. Before an entry is executed, all rows are deleted whose time
// it has reached, so that no command reads them, on any replica. If no other entry comes in time,
// the timekeeper proposes @fire.
//
// The number of rows that one entry deletes has no limit, although a million rows delay it by some
// seconds. With a limit, commands would count and read expired rows. As set and add keep the time
// of a row, what they write to an expired one would be deleted soon after.

// NextExpiry returns when the next row expires, in milliseconds of log time; ok is false if none
// does.
// It may be called from any goroutine.
func (m *Machine) NextExpiry() (ms int64, ok bool) {
	next := m.sweeper.NextExpiry()
	return next, next != effects.Never
}

// LastExpiry returns the index of the last entry at which this replica deleted expired rows, or
// zero. It changes before the result of NextExpiry does, and may be called from any goroutine.
func (m *Machine) LastExpiry() core.Index { return m.sweeper.LastExpiry() }

// NextExpiry returns when the next row expires, in milliseconds, or effects.Never. It may be called
// from any goroutine.
func (s *sweeper) NextExpiry() int64 { return s.expiry.Load() }

// LastExpiry returns the last entry that deleted expired rows. It may be called from any goroutine.
func (s *sweeper) LastExpiry() core.Index { return core.Index(s.expired.Load()) }

// findExpiry finds out when the next row expires.
func (s *sweeper) findExpiry() {
	next := int64(effects.Never)
	for _, c := range s.writer.Companions {
		if c.What != script.ExpiryTimes || s.live.Len(c.At) == 0 {
			continue
		}
		if ms, ok := s.live.Least(c.At); ok {
			next = min(next, int64(ms))
		}
	}
	if s.expiry.Load() != next { // a store waits for all writes of the command to reach the cache
		s.expiry.Store(next)
	}
}

// soonest returns the n rows of a map that expire next. The result is valid until the next call.
func (s *sweeper) soonest(c script.Companion, n int) []state.Pair {
	order := state.Order{Number: c.At, By: state.ByValue}
	s.page = s.live.Slice(s.page[:0], order, 0, n, false)
	return s.page
}

// timeOf decodes the time at which a row expires.
func timeOf(val string) int64 {
	r := value.NewReader(script.Raw(val))
	t, _ := r.Next() // what is stored has been checked
	return int64(t.Number)
}

// removeExpired deletes the rows that have expired, and commits.
func (s *sweeper) removeExpired(e *core.Entry, now int64) {
	s.executing.set(e.Index, expiryName, "")
	s.expired.Store(uint64(e.Index))
	for _, c := range s.writer.Companions {
		for more := c.What == script.ExpiryTimes; more; {
			page := s.soonest(c, script.PageSize)
			more = len(page) == script.PageSize
			for _, p := range page {
				if timeOf(p.Val) > now {
					more = false
					break
				}
				s.writer.RemoveRow(s.space, s.live, c.Of, script.Raw(p.Key))
			}
			s.observers.Observe(e, s.writer, s.space)
			s.space.Commit()
		}
	}
	s.findExpiry()
}
