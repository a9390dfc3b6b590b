package deferred

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/current"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// MaxFired bounds the timers, timeouts and answers that one entry runs.
const MaxFired = 1000

// Executor runs a command of the script within an entry, and commits or rolls back. salt numbers
// the commands of the entry from 1 to MaxFired, and gives each its own random numbers.
type Executor func(e *core.Entry, call []byte, salt uint64) *core.Failure

// Timers runs the commands of the timers that are due, and holds a timer that fails.
type Timers struct {
	*current.State
	outside *Outside
	execute Executor
	reload  func(core.Index) error
	spent   *script.Usage // by the last command

	stalled atomic.Pointer[stall] // nil: none

	failures timerFailures
	onChange func() // may be nil
	nextTold int64  // the result of Machine.NextTimer at the last call of onChange
	drawTold bool   // likewise for Machine.Draws
}

// NewTimers returns the Timers of a state. execute leaves the usage of each command in spent, and
// reload replaces the interpreter if a command has broken it.
func NewTimers(
	st *current.State, o *Outside, execute Executor, reload func(core.Index) error,
	spent *script.Usage,
) Timers {
	return Timers{
		State: st, outside: o, execute: execute, reload: reload, spent: spent, nextTold: effects.Never,
	}
}

// OnChange has f called when the timekeeper has news; see Machine.OnTimer.
func (ts *Timers) OnChange(f func()) { ts.onChange = f }

// PublishNext calls Changed if the next due time, or the script's use of state.random, is new.
func (ts *Timers) PublishNext(next int64) {
	if next != ts.nextTold || ts.Writer.Draws != ts.drawTold {
		ts.nextTold, ts.drawTold = next, ts.Writer.Draws
		ts.Changed()
	}
}

// Changed calls the function of OnChange.
func (ts *Timers) Changed() {
	if ts.onChange != nil {
		ts.onChange()
	}
}

// FireDue executes the timeouts of outside calls, the timers that are due, in order, and then the
// retries of held timers, each as a command of its own. It leaves the rest to the next entry
// once they have used as many steps as one command may.
func (ts *Timers) FireDue(e *core.Entry) (fired int, spent script.Usage, _ error) {
	for most := ts.Writer.Limits().Steps; fired < MaxFired && spent.Steps < most; fired++ {
		if ok, err := ts.fireNext(e, uint64(fired+1)); err != nil || !ok {
			return fired, spent, err
		}
		spent.Steps, spent.Bytes = spent.Steps+ts.spent.Steps, spent.Bytes+ts.spent.Bytes
		if err := ts.reload(e.Index); err != nil {
			return fired, spent, err
		}
	}
	return fired, spent, nil
}

// fireNext executes the next command of FireDue, and reports whether there was one.
func (ts *Timers) fireNext(e *core.Entry, salt uint64) (bool, error) {
	*ts.spent = script.Usage{} // a timeout may run no command
	if ts.outside.timeOut(e, salt) {
		return true, nil
	}
	room, size := ts.Room(), ts.Size() // with the timer, so that one which sets itself again fits
	timer, ok, err := ts.take(e.Time / 1e6)
	if err != nil {
		return false, fmt.Errorf("fire timers at index %d: %w", e.Index, err)
	}
	if ok {
		_, err = ts.run(e, &timer, room, size, salt)
	}
	return ok, err
}

// take takes the next timer that is due, or else a held one whose retry is.
func (ts *Timers) take(now int64) (effects.Timer, bool, error) {
	for { // once more for each schedule that starts
		timer, ok := ts.Effects.TakeDue(now)
		if !ok {
			timer, ok = ts.Effects.TakeRetry(now)
			return timer, ok, nil
		}
		isScheduled, err := ts.Effects.ContinueSchedule(&timer, now, ts.NextTime)
		if err != nil || !isScheduled {
			return timer, true, err
		}
		if !timer.IsStart() {
			if !timer.IsRun { // a run keeps its time, for a later version of its function
				timer.Call = stored.ScheduledCall(ts.Writer, &timer)
			}
			return timer, true, nil
		}
	}
}

// run executes the command of a timer that was taken, and returns its failure, or nil. room and
// size are the results of Room and Size before the timer was taken.
func (ts *Timers) run(
	e *core.Entry, t *effects.Timer, room, size int64, salt uint64,
) (*FailedTimer, error) {
	defer ts.ReportSkipped(e)
	before, call := ts.Effects.TimersSet(), t.Call
	if t.IsRun {
		call = stored.ScheduledCall(ts.Writer, t)
	}
	ts.BeginDeferred(room, size)
	ts.Effects.ChargeDeferred(t.User, 1)
	f := ts.execute(e, call, salt)
	ts.Effects.EndCharge()
	ts.EndDeferred()
	if f == nil {
		return nil, nil
	}
	if isGivenUp, err := ts.Effects.GiveUp(t, ts.NextTime); err != nil {
		return nil, fmt.Errorf("give up a run at index %d: %w", e.Index, err)
	} else if isGivenUp {
		return ts.endGivenUp(e, t, f), nil
	}
	exceedsBound := f == ts.Refusal()
	waitsForRoom := ts.AllowsWaiting() && names.IsNoRoom(f.Code)
	if exceedsBound || waitsForRoom {
		ts.Effects.BeginHolding() // in any version of the language
	}
	// An event and a line for each timer would take more room.
	if exceedsBound || f.Code == core.CodeMemoryFull {
		ts.Effects.HoldForRoom(t, f.Code)
		return &FailedTimer{Failure: *f, Fate: TimerHeld}, nil
	}
	return ts.endFailed(e, t, f, ts.Effects.TimersSet() != before), nil
}
