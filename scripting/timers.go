package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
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

// NextTimer returns when the next timer is due or the next row expires, in milliseconds of log
// time; ok is false if there is neither. From version 7 of the language on, the time is zero while
// Fire has rows to free, to sort or to convert. It may be called from any goroutine.
func (m *Machine) NextTimer() (ms int64, ok bool) {
	if m.working.Load() {
		return 0, true
	}
	next := min(m.effects.NextTimer(), m.sweeper.expiry.Load())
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
	if m.onTimer != nil {
		m.onTimer()
	}
}

// OnTimer has f called whenever NextTimer has changed, and by Resume, on the goroutine that
// applies. f must not block. OnTimer is called before the machine is used.
func (m *Machine) OnTimer(f func()) { m.onTimer = f }

// OnEvents has f called with the events of a batch after it was applied, on the goroutine that
// applies. f must not block, and may keep the events. Timers that a snapshot restores are not
// reported. OnEvents is called before the machine is used.
func (m *Machine) OnEvents(f func([]Event)) { m.effects.OnEvents(f) }

// notify calls the functions passed to OnEvents and OnTimer after a batch, if they have news.
func (m *Machine) notify() {
	m.publishSize()
	m.effects.Notify()
	m.failures.publish(m.effects)
	m.outside.publishOutbox()
	converts := m.builder.watchConversions()
	frees := m.sweeper.isPaced() && m.IsFreeing()
	if is := converts || m.builder.isBuilding() || frees; is != m.working.Load() {
		m.working.Store(is)
	}
	if next, _ := m.NextTimer(); next != m.nextTold || m.writer.Draws != m.drawTold {
		m.nextTold, m.drawTold = next, m.writer.Draws
		if m.onTimer != nil {
			m.onTimer()
		}
	}
}

// fire executes the commands of the timers that are due, in order, each as a command of its own,
// and then the retries of held timers. It leaves the rest to the next entry once they have used as
// many steps as one command may. Then it frees rows, and takes one step of a conversion or else of
// a build.
func (m *Machine) fire(e *core.Entry, a *arguments) (core.Result, error) {
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	fired := 0
	most, spent := m.writer.Limits().Steps, script.Usage{}
	for ; fired < MaxFired && spent.Steps < most; fired++ {
		room := m.room() // with the timer, so that one which sets itself again fits
		timer, ok, err := m.takeTimer(e.Time / 1e6)
		if err != nil {
			return core.Result{}, fmt.Errorf("fire timers at index %d: %w", e.Index, err)
		}
		if !ok {
			break
		}
		m.runTimer(e, &timer, room, uint64(fired+1))
		spent.Steps, spent.Bytes = spent.Steps+m.spent.Steps, spent.Bytes+m.spent.Bytes
		if err := m.reloadBroken(e.Index); err != nil {
			return core.Result{}, err
		}
	}
	if m.sweeper.isPaced() {
		m.sweeper.freePaced(rowsFired)
	}
	if !m.builder.stepConversion(e) {
		m.builder.stepBuild()
	}
	m.spent = spent
	return core.Result{Value: value.AppendNumber(nil, float64(fired))}, nil
}

// takeTimer takes the next timer that is due, or else a held one whose retry is.
func (m *Machine) takeTimer(now int64) (effects.Timer, bool, error) {
	for { // once more for each schedule that starts
		timer, ok := m.effects.TakeDue(now)
		if !ok {
			timer, ok = m.effects.TakeRetry(now)
			return timer, ok, nil
		}
		isScheduled, err := m.effects.ContinueSchedule(&timer, now, nextTime)
		if err != nil || !isScheduled {
			return timer, true, err
		}
		if !timer.IsStart() {
			timer.Call = scheduledCall(m.writer, &timer)
			return timer, true, nil
		}
	}
}

// runTimer executes the command of a timer that was taken, and returns its failure, or nil. room is
// the result of the method room before the timer was taken.
func (m *Machine) runTimer(
	e *core.Entry, t *effects.Timer, room int64, salt uint64,
) *FailedTimer {
	nobody := *e // commands of timers have no client and no user, regardless of who runs them
	nobody.Client, m.user = 0, ""
	before := m.effects.TimersSet()
	m.timerRoom = room
	f := m.execute(&nobody, open(m.writer, t.Call), salt).Failure
	m.timerRoom = 0
	if f == nil {
		return nil
	}
	return m.endFailed(e, t, f, m.effects.TimersSet() != before)
}
