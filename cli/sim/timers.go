package sim

import (
	"bytes"
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// The limits of fireRemaining, as a timer can set the next one without end.
const (
	maxLateEntries = 200
	maxLateMs      = 10 * 365 * 24 * 3600 * 1000 // ten years
)

// failedTimers is the name of the timers among the tallies.
const failedTimers = "@timer"

// timerRun identifies a run of a timer, which every host applies.
type timerRun struct {
	index core.Index
	id    string
}

// timerFailed counts a timer that has failed without a crash.
func (c *watcher) timerFailed(failed scripting.FailedTimer) {
	run, outcome := timerRun{failed.Entry.Index, failed.ID}, luatest.TimerOutcome(failed)
	if outcome != "" && !c.timers[run] {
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
	if err := fireRemaining(h.Machine, c.timerFailed); err != nil {
		c.w.Fail(ruleCrash, "%v", err)
	}
}

// fireRemaining fires the timers of a machine on a copy of it, each at its time, and returns the
// first crash. It calls failed with each timer that fails.
func fireRemaining(original *scripting.Machine, failed func(scripting.FailedTimer)) (crash error) {
	m, err := copyOf(original)
	if err != nil {
		return fmt.Errorf("copy the machine: %w", err)
	}
	defer m.Close()
	m.OnFailedTimer(failed)
	m.OnEvents(func(events []scripting.Event) {
		for _, e := range events {
			crash = cmp.Or(crash, luatest.TimerCrash(e))
		}
	})
	start := original.LastTime() / 1e6
	entry := core.Entry{Kind: core.EntryCommand, Time: start * 1e6, Data: scripting.Fire()}
	for i := range core.Index(maxLateEntries) {
		due, ok := m.NextTimer()
		if !ok || due > start+maxLateMs {
			break
		}
		entry.Index, entry.Time = 1<<40+i, max(entry.Time, max(due, 0)*1e6) // after any simulated index
		if _, err := m.Apply(nil, []core.Entry{entry}); err != nil {
			return err
		}
		if crash != nil {
			return fmt.Errorf("%d ms later, %w", entry.Time/1e6-start, crash)
		}
	}
	return nil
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
