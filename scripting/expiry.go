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
	next := m.expiry.Load()
	return next, next != effects.Never
}

// LastExpiry returns the index of the last entry at which this replica deleted expired rows, or
// zero. It changes before the result of NextExpiry does, and may be called from any goroutine.
func (m *Machine) LastExpiry() core.Index { return core.Index(m.expired.Load()) }

// findExpiry finds out when the next row expires.
func (m *Machine) findExpiry() {
	next := int64(effects.Never)
	for _, c := range m.writer.Companions {
		if c.What != script.ExpiryTimes || m.live.Len(c.At) == 0 {
			continue
		}
		if ms, ok := m.live.Least(c.At); ok {
			next = min(next, int64(ms))
		}
	}
	if m.expiry.Load() != next { // a store waits for all writes of the command to reach the cache
		m.expiry.Store(next)
	}
}

// soonest returns the n rows of a map that expire next. The result is valid until the next call.
func (m *Machine) soonest(c script.Companion, n int) []state.Pair {
	order := state.Order{Number: c.At, By: state.ByValue}
	m.page = m.live.Slice(m.page[:0], order, 0, n, false)
	return m.page
}

// timeOf decodes the time at which a row expires.
func timeOf(val string) int64 {
	r := value.NewReader(script.Raw(val))
	t, _ := r.Next() // what is stored has been checked
	return int64(t.Number)
}

// removeExpired deletes the rows that have expired, and commits.
func (m *Machine) removeExpired(e *core.Entry, now int64) {
	m.executing.set(e.Index, expiryName, "")
	m.expired.Store(uint64(e.Index))
	for _, c := range m.writer.Companions {
		for more := c.What == script.ExpiryTimes; more; {
			page := m.soonest(c, script.PageSize)
			more = len(page) == script.PageSize
			for _, p := range page {
				if timeOf(p.Val) > now {
					more = false
					break
				}
				m.writer.RemoveRow(m.space, m.live, c.Of, script.Raw(p.Key))
			}
			m.observers.observe(e)
			m.space.Commit()
		}
	}
	m.findExpiry()
}
