package deferred

import (
	"fmt"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A timer that fails against the intent of its script is held: it keeps its id and its room, and
// runs again after pauses and after each change of the script. A machine holds timers from the
// first script with lua.Rules.HeldTimers on, or from the first timer that waits for room, whatever
// scripts follow.

// failuresTopic is the topic of the events about timers whose command has failed.
const failuresTopic = "@timer"

// The codes of failures of the commands of scripting.EncodeRetryTimer and
// scripting.EncodeDropTimer.
const (
	NoTimer     = "no_timer"     // there is no such timer, or not in the right state
	TimerFailed = "timer_failed" // the timer has run, and has failed again
)

// TimerFate says what has become of a timer whose command has failed.
type TimerFate string

// The fates of timers.
const (
	TimerEnded TimerFate = "ended" // the script has refused it with fail
	TimerHeld  TimerFate = "held"  // it runs again
	TimerLost  TimerFate = "lost"  // version 8 of the language would have held it

	TimerGivenUp TimerFate = "given_up" // a run of a schedule that has too many held runs
	TimerSkipped TimerFate = "skipped"  // times of a schedule, which the failure names, have not run
)

// FailedTimer describes a failure of the command of a timer, or skipped times of a schedule.
type FailedTimer struct {
	Entry   core.Position
	ID      string
	Command string
	Failure core.Failure
	Fate    TimerFate
	Retry   int64 // when a held timer runs again, in milliseconds; zero: not by itself

	hasSetTimer bool // the failure has undone a call of timer.at
	isRefused   bool // it is a run of a schedule, and has ended by fail
}

// Consequence says in a few words what has become of the timer.
func (t FailedTimer) Consequence() string {
	switch {
	case t.Fate == TimerEnded:
		return "it has ended"
	case t.isRefused:
		return "it is held until an operator retries or drops it"
	case t.Fate == TimerHeld:
		return "it is held"
	case t.Fate == TimerGivenUp:
		return "it is given up"
	case t.Fate == TimerSkipped:
		return "it is skipped"
	case t.hasSetTimer:
		return "it is lost with the timers that it set; version 8 of the language would hold it"
	}
	return "it is lost; version 8 of the language would hold it"
}

// OnFailure has f called for each failed timer, and for skipped times.
func (ts *Timers) OnFailure(f func(FailedTimer)) { ts.failures.report = f }

// PublishStatus updates the result of Status after a batch that has ended at a time of the log.
func (ts *Timers) PublishStatus(time int64) {
	ts.failures.publish(ts.Effects)
	if ts.stalled.Load() != nil {
		ts.FindStall(time)
	}
}

// Status describes the timers that need attention. It may be called from any goroutine.
func (ts *Timers) Status() (status core.TimerStatus) {
	if s := ts.failures.status.Load(); s != nil {
		status = *s
	}
	if s := ts.stalled.Load(); s != nil {
		status.Stalled, status.StalledUntil = s.command, s.due
	}
	return status
}

// timerFailures tells those outside the script about timers that fail. It is not replicated.
type timerFailures struct {
	report  func(FailedTimer) // may be nil
	status  atomic.Pointer[core.TimerStatus]
	changes uint64 // the result of HeldChanges when status was made
}

// publish updates the status if the held timers have changed.
func (f *timerFailures) publish(fx *effects.Store) {
	if f.changes == fx.HeldChanges() {
		return
	}
	f.changes = fx.HeldChanges()
	status := &core.TimerStatus{Held: fx.HeldCount(), Refused: fx.RefusedRuns()}
	for t := range effects.HeldTimers(fx.Live(), nil) {
		status.Command, status.Code = t.Command(), t.Failure.Code
		break
	}
	addSkips(status, fx)
	if fx.Holds() { // otherwise it counts the lost timers
		f.status.Store(status)
	}
}

// addLost counts a lost timer.
func (f *timerFailures) addLost(t *FailedTimer) {
	status := core.TimerStatus{Lost: 1, Command: t.Command, Code: t.Failure.Code}
	if was := f.status.Load(); was != nil {
		status.Lost += was.Lost
	}
	f.status.Store(&status)
}

// ForgetLost forgets the timers that an earlier script has lost.
func (ts *Timers) ForgetLost() {
	if was := ts.failures.status.Load(); was != nil && was.Lost > 0 {
		ts.failures.status.Store(nil)
	}
}

// Adopt hands the timers to a script that has taken over at a time, and commits. For next,
// see effects.Store.SetSchedules.
func (ts *Timers) Adopt(now int64, next effects.NextTime) error {
	if ts.Writer.Rules.HeldTimers {
		ts.Effects.BeginHolding()
	}
	if ts.Writer.Rules.EveryRun {
		ts.Effects.TrackRuns(ts.Writer.Schedules)
	}
	ts.Effects.RetryAll(now)
	return ts.Effects.SetSchedules(ts.Writer.Schedules, now, next)
}

// endFailed holds or ends a timer whose command has failed, and reports that.
func (ts *Timers) endFailed(
	e *core.Entry, t *effects.Timer, f *core.Failure, hasSetTimer bool,
) *FailedTimer {
	failed := &FailedTimer{
		Entry: e.Position, ID: t.ID.String(), Command: t.Command(), Failure: *f, Fate: TimerEnded,
		hasSetTimer: hasSetTimer,
	}
	isRefusal := !script.HoldsTimer(f.Code)
	t.IsRefused = t.IsRun && isRefusal && !names.IsNoRoom(f.Code)
	switch {
	case !hasSetTimer && isRefusal && !t.IsRun:
	case ts.Effects.Holds():
		ts.Effects.HoldTimer(t, f, e.Time/1e6)
		failed.Fate, failed.isRefused = TimerHeld, t.IsRefused
		if t.RetryAt != effects.Never {
			failed.Retry = t.RetryAt
		}
	default:
		failed.Fate = TimerLost
		ts.failures.addLost(failed)
	}
	ts.reportFailed(failed)
	return failed
}

// endGivenUp reports the failure of a run that is given up.
func (ts *Timers) endGivenUp(e *core.Entry, t *effects.Timer, f *core.Failure) *FailedTimer {
	failed := &FailedTimer{
		Entry: e.Position, ID: t.ID.String(), Command: t.Command(), Failure: *f, Fate: TimerGivenUp,
	}
	if f != ts.Refusal() { // as in run
		ts.reportFailed(failed)
	}
	return failed
}

// reportFailed reports the failure of a timer by an event, a line, and to OnFailure.
func (ts *Timers) reportFailed(failed *FailedTimer) {
	f := &failed.Failure
	if ts.Effects.Emit(failureEvent(failed)) == nil {
		ts.Effects.Commit()
	}
	hasLine := f.Code == script.Error || f.Code == script.Limit
	if c := ts.Writer.Counter; c != nil && !hasLine {
		c.Note(stats.Timer, failed.Command, &core.Failure{Code: f.Code,
			Message: f.Message + " (the timer " + failed.ID + "; " + failed.Consequence() + ")"})
	}
	if ts.failures.report != nil {
		ts.failures.report(*failed)
	}
}

// failureEvent returns the topic and the value of the event for a failed timer.
func failureEvent(t *FailedTimer) []byte {
	about := map[string]any{
		"code": t.Failure.Code, "command": t.Command, "message": t.Failure.Message, "timer": t.ID,
	}
	if t.Fate == TimerHeld {
		about["held"] = true
	}
	if t.Retry != 0 {
		about["retry"] = t.Retry
	}
	return requests.Reply([]any{failuresTopic, about}).Value
}

// Operate executes @timers. Its arguments are "retry" or "drop" and an id, or "skip" and a
// schedule. From version 13 of the language on, "drop" takes up to MaxFired ids.
func (ts *Timers) Operate(e *core.Entry, a *requests.Arguments) (core.Result, error) {
	verb, most := a.Text(state.MaxName), requests.MaxTimerID
	skips := verb == "skip" && ts.Writer.Rules.EveryRun
	if skips {
		most = effects.MaxTimerCall
	}
	text := a.Text(most)
	if verb == "drop" && a.Left() > 0 && ts.Writer.Rules.Additions13 {
		return ts.dropAll(text, a), nil
	}
	id, isID := effects.ParseTimer(text)
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}, nil
	case skips:
		return ts.skipOverdue(e, text)
	case verb != "retry" && verb != "drop":
		return script.Failed(script.BadArguments, fmt.Sprintf("%s cannot %q", names.Timers, verb)), nil
	case !isID:
		return script.Failed(NoTimer, fmt.Sprintf("%q is not the id of a timer", text)), nil
	case verb == "drop":
		return ts.drop(id), nil
	}
	return ts.retry(e, id)
}

func (ts *Timers) retry(e *core.Entry, id effects.TimerID) (core.Result, error) {
	room, size := ts.Room(), ts.Size()
	t, ok := ts.Effects.TakeHeld(id)
	if !ok {
		return ts.noTimer(id, "is not held; it fires when it is due"), nil
	}
	failed, err := ts.run(e, &t, room, size, 1)
	if failed != nil {
		return script.Failed(TimerFailed, fmt.Sprintf("the timer %s has failed again, and %s: %v", id,
			failed.Consequence(), &failed.Failure)), nil
	}
	return core.Result{Value: ts.Writer.Nothing}, err
}

func (ts *Timers) drop(id effects.TimerID) core.Result {
	if ts.Effects.DropSkip(id) {
		return core.Result{Value: ts.Writer.Nothing}
	}
	if had, _ := ts.Effects.Cancel(id); !had { // one effect is within every limit
		return ts.noTimer(id, "is the next one of a schedule; push a version without that schedule")
	}
	ts.Effects.Commit()
	return core.Result{Value: ts.Writer.Nothing}
}

// dropAll drops the timers with the first id and those in a. Its result says for each whether it
// was dropped.
func (ts *Timers) dropAll(first string, a *requests.Arguments) core.Result {
	ids := []string{first}
	for a.Left() > 0 && a.IsValid() && len(ids) < MaxFired {
		ids = append(ids, a.Text(requests.MaxTimerID))
	}
	if failure := a.End(); failure != nil {
		return core.Result{Failure: failure}
	}
	dropped := make([]any, len(ids))
	for i, text := range ids {
		id, isID := effects.ParseTimer(text)
		dropped[i] = isID && ts.drop(id).Failure == nil
	}
	return requests.Reply(dropped)
}

// noTimer returns the failure for a timer that has ended, or for one that is pending.
func (ts *Timers) noTimer(id effects.TimerID, ifPending string) core.Result {
	if ts.Effects.IsPending(id) {
		return script.Failed(NoTimer, fmt.Sprintf("the timer %s %s", id, ifPending))
	}
	isIt := func(k effects.Skip) bool { return k.ID == id }
	if slices.ContainsFunc(effects.Skips(ts.Effects.Live()), isIt) {
		return script.Failed(NoTimer, fmt.Sprintf("%s reports skipped times, which cannot run", id))
	}
	return script.Failed(NoTimer, fmt.Sprintf("there is no timer %s; it may have ended", id))
}
