package scripting

import (
	"fmt"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// The limits of events and timers. They decide which commands fail, so all nodes have the same.
const (
	MaxEffects   = effects.MaxEffects   // events, timers set and timers cancelled by one command
	MaxTopic     = effects.MaxTopic     // bytes of a topic
	MaxEvent     = effects.MaxEvent     // bytes of topic and value of one event
	MaxEmitted   = effects.MaxEmitted   // bytes of all events of one command
	MaxKept      = effects.MaxKept      // events in the history
	MaxKeptSize  = effects.MaxKeptSize  // bytes of the history
	MaxTimers    = effects.MaxTimers    // timers that are pending or held
	MaxTimerCall = effects.MaxTimerCall // bytes of a timer's command and arguments
	MaxFired     = 1000                 // timers fired by one entry
)

// fireCommand is the command that fires every timer that is due at its entry's time. It has no
// arguments; its result is how many it fired. Rows expire with every entry, this one included.
const fireCommand = "@fire"

// Fire is the command that fires the timers that are due.
func Fire() []byte { return value.AppendString(value.AppendArray(nil, 1), fireCommand) }

// executor runs a command of the script within an entry, and commits or rolls back. salt numbers
// the commands of the entry from 1 to MaxFired, and gives each its own random numbers.
type executor func(e *core.Entry, call []byte, salt uint64) *core.Failure

// timers runs the commands of the timers that are due, and holds those that fail.
type timers struct {
	*active
	outside *outside
	execute executor
	reload  func(core.Index) error
	spent   *script.Usage // by the last command

	stalled atomic.Pointer[stall] // nil: none

	failures timerFailures
	onChange func() // may be nil
	nextTold int64  // the result of Machine.NextTimer at the last call of onChange
	drawTold bool   // likewise for Machine.Draws
}

// newTimers returns the Timers of a state. execute leaves the usage of each command in spent, and
// reload replaces the interpreter if a command has broken it.
func newTimers(
	a *active, o *outside, execute executor, reload func(core.Index) error, spent *script.Usage,
) timers {
	return timers{
		active: a, outside: o, execute: execute, reload: reload, spent: spent, nextTold: effects.Never,
	}
}

// OnChange has f called when the timekeeper has news; see Machine.OnTimer.
func (ts *timers) OnChange(f func()) { ts.onChange = f }

// NextTimer returns when the next timer is due, the next row expires or the next outside call times
// out, in milliseconds of log time; ok is false if there is none. From version 7 of the language
// on, the time is zero while Fire has rows to free, to sort or to convert. It may be called from
// any goroutine.
func (m *Machine) NextTimer() (ms int64, ok bool) {
	if m.working.Load() {
		return 0, true
	}
	return m.NextDue()
}

// NextDue is NextTimer without the rows to free, to sort or to convert.
func (m *Machine) NextDue() (ms int64, ok bool) {
	next := min(m.effects.NextTimer(), m.sweeper.NextExpiry(), m.outside.NextDeadline())
	return next, next != effects.Never
}

// IsWorking reports whether Fire has rows to free, to sort or to convert. That work ends by itself.
func (m *Machine) IsWorking() bool { return m.working.Load() }

// LastTime returns the Entry.Time of the last command applied, or the time passed to Resume; zero
// means unknown.
// It may be called from any goroutine.
func (m *Machine) LastTime() int64 { return m.time.Load() }

// Resume implements core.Timed: timers are due by the time of the log.
func (m *Machine) Resume(time int64) {
	m.time.Store(time)
	m.timers.findStall(time)
	m.timers.changed()
}

// OnTimer has f called whenever NextTimer has changed, and by Resume, on the goroutine that
// applies. f must not block. OnTimer is called before the machine is used.
func (m *Machine) OnTimer(f func()) { m.timers.OnChange(f) }

// OnEvents has f called with the events of a batch after it was applied, on the goroutine that
// applies. f must not block, and may keep the events. Timers that a snapshot restores are not
// reported. OnEvents is called before the machine is used.
func (m *Machine) OnEvents(f func([]Event)) { m.effects.OnEvents(f) }

// notify calls the functions passed to OnEvents and OnTimer after a batch, if they have news.
func (m *Machine) notify() {
	m.PublishSize()
	m.publishMemory(m.last.Index)
	m.effects.Notify()
	m.timers.PublishStatus(m.time.Load())
	m.outside.publishOutbox()
	frees := m.sweeper.isPaced() && m.IsFreeing()
	converts := m.builder.watchConversions(frees)
	if is := converts || m.builder.isBuilding() || frees; is != m.working.Load() {
		m.working.Store(is)
	}
	next, _ := m.NextTimer()
	m.timers.publishNext(next)
	if m.outside.PublishWaiting() {
		m.timers.changed()
	}
}

// fire executes the timers that are due. Then it frees rows, and takes one step of a conversion or
// else of a build.
func (m *Machine) fire(e *core.Entry, a *arguments) (core.Result, error) {
	if m.AllowsWaiting() && string(a.Request()) == calls.Resume {
		return m.timers.resumeWaiting(e)
	}
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	fired, spent, err := m.timers.fireDue(e)
	if err != nil {
		return core.Result{}, err
	}
	if m.sweeper.isPaced() {
		m.sweeper.freePaced(rowsFired)
	}
	if !m.builder.stepConversion(e) {
		if err := m.builder.stepBuild(); err != nil {
			return core.Result{}, err
		}
	}
	m.space.Cuts.Free(freedPerFire)
	m.spent = spent
	return core.Result{Value: value.AppendNumber(nil, float64(fired))}, nil
}

// publishNext calls Changed if the next due time, or the script's use of state.random, is new.
func (ts *timers) publishNext(next int64) {
	if next != ts.nextTold || ts.writer.Draws != ts.drawTold {
		ts.nextTold, ts.drawTold = next, ts.writer.Draws
		ts.changed()
	}
}

// changed calls the function of OnChange.
func (ts *timers) changed() {
	if ts.onChange != nil {
		ts.onChange()
	}
}

// fireDue executes the timeouts of outside calls, the timers that are due, in order, and then the
// retries of held timers, each as a command of its own. It leaves the rest to the next entry
// once they have used as many steps as one command may.
func (ts *timers) fireDue(e *core.Entry) (fired int, spent script.Usage, _ error) {
	for most := ts.writer.Limits().Steps; fired < MaxFired && spent.Steps < most; fired++ {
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

// fireNext executes the next command of fireDue, and reports whether there was one.
func (ts *timers) fireNext(e *core.Entry, salt uint64) (bool, error) {
	*ts.spent = script.Usage{} // a timeout may run no command
	if ts.outside.timeOut(e, salt) {
		return true, nil
	}
	room, size := ts.room(), ts.size() // with the timer, so that one which sets itself again fits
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
func (ts *timers) take(now int64) (effects.Timer, bool, error) {
	for { // once more for each schedule that starts
		timer, ok := ts.effects.TakeDue(now)
		if !ok {
			timer, ok = ts.effects.TakeRetry(now)
			return timer, ok, nil
		}
		isScheduled, err := ts.effects.ContinueSchedule(&timer, now, ts.nextTime)
		if err != nil || !isScheduled {
			return timer, true, err
		}
		if !timer.IsStart() {
			if !timer.IsRun { // a run keeps its time, for a later version of its function
				timer.Call = scheduledCall(ts.writer, &timer)
			}
			return timer, true, nil
		}
	}
}

// run executes the command of a timer that was taken, and returns its failure, or nil. room and
// size are the results of Room and Size before the timer was taken.
func (ts *timers) run(
	e *core.Entry, t *effects.Timer, room, size int64, salt uint64,
) (*FailedTimer, error) {
	defer ts.reportSkipped(e)
	before, call := ts.effects.TimersSet(), t.Call
	if t.IsRun {
		call = scheduledCall(ts.writer, t)
	}
	ts.BeginDeferred(room, size)
	ts.effects.ChargeDeferred(t.User, 1)
	f := ts.execute(e, call, salt)
	ts.effects.EndCharge()
	ts.EndDeferred()
	if f == nil {
		return nil, nil
	}
	if isGivenUp, err := ts.effects.GiveUp(t, ts.nextTime); err != nil {
		return nil, fmt.Errorf("give up a run at index %d: %w", e.Index, err)
	} else if isGivenUp {
		return ts.endGivenUp(e, t, f), nil
	}
	exceedsBound := f == ts.Refusal()
	waitsForRoom := ts.AllowsWaiting() && names.IsNoRoom(f.Code)
	if exceedsBound || waitsForRoom {
		ts.effects.BeginHolding() // in any version of the language
	}
	// An event and a line for each timer would take more room.
	if exceedsBound || f.Code == core.CodeMemoryFull {
		ts.effects.HoldForRoom(t, f.Code)
		return &FailedTimer{Failure: *f, Fate: TimerHeld}, nil
	}
	return ts.endFailed(e, t, f, ts.effects.TimersSet() != before), nil
}
