package sim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The rules of timersChecker.
const (
	ruleTimerKept     = "no timer is lost"
	ruleTimerOnce     = "a timer ends once"
	ruleTimerPunctual = "a timer runs when it is due"
	ruleScheduled     = "a schedule has one next timer"
)

// The limits of the time that timersChecker adds to a world, to reach the last retry.
const lateTimersMS, maxLateEntries = 75 * 60_000, 400

// timersChecker checks that each timer of machines/timers.lua is pending or held until it is
// cancelled, dropped, replaced by a newer run in language 8, or ended once by its command. It
// replays the log beside a model; replayChecker shows that the hosts have the same state, whatever
// snapshots and restarts they have met.
type timersChecker struct {
	Bystander
	applied *appliedChecker

	// isStrict demands that timers are held even in a language that loses them.
	isStrict bool
}

func newTimersChecker(a *appliedChecker) Observer { return &timersChecker{applied: a} }

// Checkpoint implements Observer.
func (c *timersChecker) Checkpoint() {
	w := c.applied.s.w
	if !w.Options.hasTimers() {
		return
	}
	twin, err := scripting.NewEmpty(w.source, scripting.Config{Readers: 1})
	if err != nil {
		w.Fail(ruleTimerKept, "replay: %v", err)
		return
	}
	defer twin.Close()
	r := &timersReplay{twin: twin, model: timersModel{w: w, holds: c.isStrict}}
	twin.OnEvents(func(events []scripting.Event) { r.events = events })
	c.applied.replay(r.apply, func(*Operation) {})
	c.compareHosts(twin)
	index, end := core.Index(len(c.applied.entries)), r.model.now+lateTimersMS
	for i := range core.Index(maxLateEntries) {
		due, ok := twin.NextTimer()
		if !ok || due > end || w.Err() != nil {
			break
		}
		r.apply(&appliedEntry{entry: core.Entry{
			Position: core.Position{Index: index + i}, Kind: core.EntryCommand, Data: scripting.Fire(),
			Time: max(due, r.model.now) * int64(Millisecond),
		}})
	}
}

// compareHosts checks what the hosts derive from their state, and no snapshot shows.
func (c *timersChecker) compareHosts(twin *scripting.Machine) {
	w, last := c.applied.s.w, core.Index(len(c.applied.entries))-1
	want, _ := twin.NextTimer()
	for _, h := range w.Hosts {
		if !h.Up() || c.applied.s.status(h).AppliedIndex < last {
			continue
		}
		if got, _ := h.Machine.NextTimer(); got != want {
			w.Fail(ruleTimerPunctual, "the next timer of host %d is due at %d, want %d", h.ID, got, want)
		}
		if got, want := h.Machine.TimerStatus().Held, twin.TimerStatus().Held; got != want {
			w.Fail(ruleTimerKept, "host %d reports %d held timers, want %d", h.ID, got, want)
		}
	}
}

// timersReplay applies entries to a machine, and what that reports to the model.
type timersReplay struct {
	twin   *scripting.Machine
	model  timersModel
	events []scripting.Event // of the current entry
}

func (r *timersReplay) apply(a *appliedEntry) {
	m, call := &r.model, decodeCall(a.entry.Data, "", nil)
	if m.w.Err() != nil {
		return
	}
	m.now, r.events = millisecondsOf(&a.entry), nil
	isDue := string(a.entry.Data) == string(scripting.Fire()) && m.earliest() <= m.now
	result, err := a.applyTo(r.twin)
	if err != nil {
		m.w.Fail(ruleTimerKept, "replay: %v", err)
		return
	}
	asked := ""
	if call.name == reserved.Timers {
		asked = call.text(1)
	}
	for _, e := range r.events {
		m.follow(e.Topic, fieldsOf(&core.Result{Value: e.Value}), asked)
	}
	if result.Failure == nil {
		r.succeeded(call, a.entry.Index)
	}
	m.compare(timersOf(r.twin))
	if next, _ := r.twin.NextTimer(); next > m.earliest() || isDue && r.events == nil {
		m.w.Fail(ruleTimerPunctual, "after index %d, at %d, the next timer is due at %d, want %d",
			a.entry.Index, m.now, next, m.earliest())
	}
}

// succeeded passes a reserved command that has succeeded to the model.
func (r *timersReplay) succeeded(call modelCall, index core.Index) {
	m := &r.model
	switch call.name {
	case reserved.Timers:
		if call.text(0) == "drop" {
			m.remove(m.withID(call.text(1)))
		}
	case reserved.Install, reserved.Push, reserved.Rollback:
		running, _ := r.twin.Running()
		if running.Index != index {
			return // a repeated install, which changes nothing
		}
		if m.holds && running.Language < holdingLanguage {
			m.w.countFeature(featureHeldInOlder)
		}
		m.holds = m.holds || running.Language >= holdingLanguage
		minutes := r.twin.Query([]byte(encoded([]any{"minutes"})))
		period := wholeNumber(decoded(string(minutes.Value))) * 60_000
		m.tracksRuns = m.tracksRuns || running.Language >= trackingLanguage && period+m.period > 0
		m.changed(period)
	}
}
