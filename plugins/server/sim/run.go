package sim

import (
	"errors"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Outcome is the result of a run.
type Outcome struct {
	Options  Options
	Trace    uint64 // hash of all events; equal for equal options
	Report   Report
	Coverage Coverage
	Schedule Schedule
	History  History
	Err      error // nil, a *Violation, or one that wraps ErrStuck
}

// Run runs a World in two phases. First clients send operations while faults happen. Then it heals
// a majority, which has to make progress whatever the other hosts do, and in the end compares all
// replicas. The default checkers and the extra observers watch.
//
// The faults are those of o.Schedule or, if that is nil, drawn from the seed.
func Run(o Options, extra ...Observer) *Outcome {
	o = o.withDefaults()
	if o.Script == nil {
		src := Registers()
		o.Script = &src
	}
	if o.Schedule == nil {
		o.Schedule = DrawSchedule(o)
	}
	w := build(o)
	w.watch(extra...)
	w.supervised = true
	err := w.boot()
	if err == nil {
		err = w.play()
	}
	if w.violation != nil {
		err = w.violation
	}
	return &Outcome{Options: o, Trace: w.trace, Report: w.Report, Coverage: w.Coverage,
		Schedule: o.Schedule, History: w.History, Err: err}
}

// watch sets the observers: the default checkers, then the extra ones.
func (w *World) watch(extra ...Observer) {
	w.observers = Checkers(w)
	for _, o := range w.observers {
		if s, ok := o.(*oracle); ok {
			w.oracle = s
		}
	}
	w.observers = append(w.observers, newStateCounter(w, w.oracle), newStepsCounter())
	w.observers = append(w.observers, extra...)
}

func (w *World) play() error {
	if seed := w.Options.Seed; seed%4 == 0 { // every fourth world mixes versions
		w.Net.older = seed / 2
	}
	if err := w.Install(Minute); err != nil {
		return err
	}
	if id, ok := w.Leader().Machine.Running(); ok {
		w.countFeature(featureLanguage5 + feature(id.Language-scripting.OldestLanguage))
	}
	if w.hasCollections {
		if err := w.enableAccess(); err != nil {
			return err
		}
	}
	if w.application != nil {
		if err := w.application.start(); err != nil {
			return err
		}
	}
	workload := w.Options.Workload
	if workload == nil {
		workload = DefaultWorkload
	}
	w.StartClients(workload(w))
	start := w.now
	w.lastChange = start + w.Options.Span - Second
	for _, f := range w.Options.Schedule {
		f.At, f.Until = f.At+start, f.Until+start
		w.Inflict(f)
	}
	if w.Options.Votes == VotesChange {
		w.After(w.Options.Span/3, w.upgrade)
	}
	if err := w.Run(w.Options.Span); err != nil {
		return err
	}
	return w.healAndCheck()
}

// Failed reports whether a rule was violated or the cluster made no progress.
func (o *Outcome) Failed() bool { return o.Err != nil }

// Rule returns the name of the violated rule, "liveness" if there was no progress, or "" if the run
// succeeded.
func (o *Outcome) Rule() string {
	if o.Err == nil {
		return ""
	}
	if v, ok := o.Err.(*Violation); ok {
		return v.Rule
	}
	return "liveness"
}

// String prints everything that is needed to reproduce the run.
func (o *Outcome) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%v\ntrace=%016x %+v\n", o.Options, o.Trace, o.Report)
	if o.Err != nil {
		fmt.Fprintf(&b, "%v\nschedule:\n%v", o.Err, o.Schedule)
	}
	return b.String()
}

// tryStart starts a host that is down. If that fails, it retries later, except after damage to the
// disk.
func (h *Host) tryStart() {
	if h.Up() || h.dead {
		return
	}
	err := h.Start()
	if err == nil {
		return
	}
	h.w.countState(StateUnstarted)
	if h.damaged && errors.Is(err, core.ErrCorrupt) {
		h.dead = true
	} else if h.w.supervised {
		h.restartLater()
	}
}

// restartLater starts the host after a random pause, as a supervisor does.
func (h *Host) restartLater() {
	incarnation := h.incarnation
	wait := Second/10 + core.Instant(h.w.schedule.Int64N(int64(2*Second)))
	h.w.After(wait, func() {
		if h.incarnation == incarnation {
			h.tryStart()
		}
	})
}

// restart stops a host and starts it again.
func (h *Host) restart(how StopKind) {
	h.end(how)
	h.tryStart()
}

// end stops a host, possibly during an operation of its disk.
func (h *Host) end(how StopKind) {
	if how == StopPower {
		h.Power()
	} else {
		h.Kill()
	}
}
