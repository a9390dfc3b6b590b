package node

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// applySlice is the time after which a batch of a machine ends with its current task, in
// nanoseconds. The engine then learns of the progress, and may have a snapshot taken.
const applySlice core.Instant = 250e6

// usage is what the engine needs to know of a machine to schedule snapshots; see engine.Applied.
// The apply worker owns it during a batch.
type usage struct {
	stateBytes func() int64 // nil: the machine does not know its size
	spent      int64
	size, peak int64
	at         core.Instant // when the last task ended, or the batch began
}

// stateBytesOf returns the function by which a machine tells the size of its state, or nil.
func stateBytesOf(c *session.Contract) func() int64 {
	switch {
	case c.Encoded != nil:
		return c.Encoded.EncodedBytes
	case c.Counted != nil:
		return func() int64 {
			bytes, _ := c.Counted.Size()
			return bytes + c.Counted.EventBytes()
		}
	}
	return nil
}

// measureSize reads the size of the state.
func (u *usage) measureSize() {
	if u.stateBytes != nil {
		u.size = u.stateBytes()
		u.peak = max(u.peak, u.size)
	}
}

// restart is called after the state was replaced.
func (u *usage) restart() {
	u.spent, u.peak = 0, 0
	u.measureSize()
}

// lap returns the time since the last lap.
func (u *usage) lap(clock core.Clock) int64 {
	before := u.at
	u.at = clock.Now()
	return int64(u.at - before)
}

// runSlice is run on the apply worker. It returns the number of tasks that it has dealt with, which
// are fewer than all after applySlice, or for lack of memory. Only the time of entries counts as
// spent: a replay repeats neither queries nor snapshots.
func (m *machine) runSlice() (int, error) {
	u, clock := &m.usage, m.handler.config.Clock
	u.lap(clock)
	if c, ok := clock.(applyDelayer); ok {
		c.DelayApply()
		if delay := u.lap(clock); m.running[0].Entries != nil {
			u.spent += delay
		}
	}
	end := u.at + applySlice
	for i := range m.running {
		if err := m.runTask(i); err != nil {
			return len(m.running), err
		}
		if m.running[i].Entries == nil || m.running[i].Save {
			u.lap(clock)
		}
		if u.at >= end || m.unapplied != nil {
			return i + 1, nil
		}
	}
	return len(m.running), nil
}

// postpone puts m.unapplied and the tasks of the batch from n on before those that have been
// gathered since.
func (m *machine) postpone(n int) {
	if m.unapplied != nil {
		m.running = slices.Insert(m.running, n, *m.unapplied)
	}
	if n == len(m.running) {
		return
	}
	if len(m.gathering) == 0 {
		m.handler.due = append(m.handler.due, m)
	}
	m.gathering = slices.Insert(m.gathering, 0, m.running[n:]...)
	clear(m.running[n:])
	m.running = m.running[:n]
}
