package sim

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// failedTimers is the name of the timers among the tallies.
const failedTimers = "@timer"

// timerRun identifies a timer with its outcome. That counts once, although every host runs the
// timer, and runs it again while it is held.
type timerRun struct{ id, outcome string }

// timerFailed counts a timer that has failed without a crash.
func (c *watcher) timerFailed(failed scripting.FailedTimer) {
	outcome := luatest.TimerOutcome(failed)
	if run := (timerRun{failed.ID, outcome}); outcome != "" && !c.timers[run] {
		t := c.calls.of(function{name: failedTimers})
		c.timers[run], t.calls = true, t.calls+1
		t.results[outcome]++
	}
}

// Checkpoint implements sim.Observer. A world lasts for seconds, so most timers never fire in it.
func (c *watcher) Checkpoint() {
	h := c.w.Leader()
	if h == nil {
		return
	}
	if _, ok := h.Machine.NextTimer(); !ok {
		return
	}
	if err := c.finish(h.Machine); err != nil {
		c.w.Fail(ruleCrash, "%v", err)
	}
}

// finish fires the remaining timers, on a copy of a machine.
func (c *watcher) finish(original *scripting.Machine) error {
	m, err := copyOf(original)
	if err != nil {
		return fmt.Errorf("copy the machine: %w", err)
	}
	defer m.Close()
	m.OnFailedTimer(c.timerFailed)
	m.OnTimeout(c.timedOut)
	c.m.reach.Watch(m)
	return fireRemaining(m, c.m.reach, original.LastTime()/1e6)
}

// fireRemaining fires the timers of a machine from a time on, as after a test. It returns the
// first crash, or violation of the invariant.
func fireRemaining(m *scripting.Machine, reach *luatest.Reach, start int64) error {
	var crash error
	m.OnEvents(func(events []scripting.Event) {
		for _, e := range events {
			crash = cmp.Or(crash, luatest.TimerCrash(e))
		}
	})
	entry := core.Entry{Kind: core.EntryCommand}
	entry.Index = 1 << 40 // after any simulated index
	return reach.FollowTimers(m, start, func(ms int64, command []byte) (core.Result, error) {
		entry.Index, entry.Time, entry.Data = entry.Index+1, ms*1e6, command
		results, err := m.Apply(nil, []core.Entry{entry})
		if err != nil {
			return core.Result{}, err
		}
		if f := m.Invariant(); f != nil && crash == nil {
			crash = fmt.Errorf("the invariant does not hold: %w", f)
		}
		if crash != nil {
			return core.Result{}, fmt.Errorf("%d ms later, %w", ms-start, crash)
		}
		return results[0], nil
	})
}

func copyOf(m *scripting.Machine) (*scripting.Machine, error) {
	snapshot, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	defer snapshot.Release()
	var body bytes.Buffer
	if _, err := snapshot.WriteTo(&body); err != nil {
		return nil, err
	}
	fresh, err := scripting.NewEmpty(scripting.Default(), scripting.Config{Readers: 1})
	if err != nil {
		return nil, err
	}
	return fresh, fresh.Restore(&body)
}
