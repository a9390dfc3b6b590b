package scripting

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
	"github.com/tidelock-raft/tidelock/scripting/internal/deferred"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/upkeep"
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
	MaxFired     = deferred.MaxFired    // 1000 timers fired by one entry
)

// Fire is the command that fires the timers that are due.
func Fire() []byte { return value.AppendString(value.AppendArray(nil, 1), requests.FireCommand) }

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
	next := min(m.state.Effects.NextTimer(), m.sweeper.NextExpiry(), m.outside.NextDeadline())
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
	m.timers.FindStall(time)
	m.timers.Changed()
}

// OnTimer has f called whenever NextTimer has changed, and by Resume, on the goroutine that
// applies. f must not block. OnTimer is called before the machine is used.
func (m *Machine) OnTimer(f func()) { m.timers.OnChange(f) }

// NextUnscheduled is NextTimer without the times of schedules and the retries of their runs. It
// must not be called during Apply.
func (m *Machine) NextUnscheduled() (ms int64, ok bool) {
	if m.working.Load() {
		return 0, true
	}
	next := min(m.state.Effects.NextUnscheduled(), m.sweeper.NextExpiry(), m.outside.NextDeadline())
	return next, next != effects.Never
}

// The codes of failures of the commands of EncodeRetryTimer and EncodeDropTimer.
const (
	NoTimer     = deferred.NoTimer     // there is no such timer, or not in the right state
	TimerFailed = deferred.TimerFailed // the timer has run, and has failed again
)

// TimerFate is a string that says what has become of a timer whose command has failed.
type TimerFate = deferred.TimerFate

// The fates of timers.
const (
	TimerEnded   = deferred.TimerEnded   // the script has refused it with fail
	TimerHeld    = deferred.TimerHeld    // it runs again
	TimerLost    = deferred.TimerLost    // version 8 of the language would have held it
	TimerGivenUp = deferred.TimerGivenUp // a run of a schedule that has too many held runs
	TimerSkipped = deferred.TimerSkipped // times of a schedule, which the failure names, have not run
)

// FailedTimer describes a failure of the command of a timer, or skipped times of a schedule. Its
// method Consequence says in a few words what has become of the timer. Its fields are:
//
//	Entry   core.Position
//	ID      string
//	Command string
//	Failure core.Failure
//	Fate    TimerFate
//	Retry   int64  when a held timer runs again, in milliseconds; zero: not by itself
type FailedTimer = deferred.FailedTimer

// OnFailedTimer has f called for each failure of the command of a timer, and for skipped times of
// schedules, on the goroutine that applies. f must not block. OnFailedTimer is called before the
// machine is used.
func (m *Machine) OnFailedTimer(f func(FailedTimer)) { m.timers.OnFailure(f) }

// TimerStatus describes the held and the lost timers, and the skipped times, as of the last batch.
// It may be called from any goroutine.
func (m *Machine) TimerStatus() (status core.TimerStatus) { return m.timers.Status() }

// EncodeRetryTimer makes the command that runs a held timer at once.
func EncodeRetryTimer(id string) []byte { return encodeTimers("retry", id) }

// EncodeDropTimer makes the command that deletes a held or pending timer without running it, or a
// report of skipped times.
func EncodeDropTimer(id string) []byte { return encodeTimers("drop", id) }

func encodeTimers(verb, id string) []byte {
	dst := value.AppendString(value.AppendArray(nil, 3), names.Timers)
	return value.AppendString(value.AppendString(dst, verb), id)
}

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

// IsFreeing reports whether rows whose owner is gone are left. The next entry may then change the
// digest even if its command fails.
func (m *Machine) IsFreeing() bool {
	return slices.ContainsFunc(m.state.Writer.Companions, func(c script.Companion) bool {
		return c.What == script.DeletedRows && m.state.Live.Len(c.At) > 0
	})
}

// freedPerFire is the number of deleted rows and past versions whose memory @fire frees, in some
// milliseconds.
const freedPerFire = 32768

// fire executes the timers that are due. Then it frees rows, and takes one step of a conversion or
// else of a build.
func (m *Machine) fire(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	if m.state.AllowsWaiting() && string(a.Request()) == calls.Resume {
		return m.timers.ResumeWaiting(e)
	}
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}, nil
	}
	fired, spent, err := m.timers.FireDue(e)
	if err != nil {
		return core.Result{}, err
	}
	if m.sweeper.IsPaced() {
		m.sweeper.FreePaced(upkeep.RowsFired)
	}
	if !m.builder.StepConversion(e) {
		if err := m.builder.StepBuild(); err != nil {
			return core.Result{}, err
		}
	}
	m.state.Space.Cuts.Free(freedPerFire)
	m.spent = spent
	return core.Result{Value: value.AppendNumber(nil, float64(fired))}, nil
}
