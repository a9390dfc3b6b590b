package scripting

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
)

// From the first script with schedules and lua.Rules.EveryRun on, each time of a schedule runs, is
// held, or is reported as skipped, whatever scripts follow.

// skippedCode is the code in the reports of skipped times.
const skippedCode = "skipped"

// maxStatusRanges is the number of ranges in a core.SkippedTimes.
const maxStatusRanges = 8

// skipCauses explain the reasons for skipped times.
var skipCauses = map[effects.Reason]string{
	effects.Missed:  "missed while no timer could fire",
	effects.GivenUp: fmt.Sprintf("given up, because %d runs are held", effects.MaxHeldRuns),
	effects.Changed: "overdue when the schedule was changed or removed",
	effects.Dropped: "dropped by an operator",

	effects.Replaced: "replaced by a newer held run; version 9 of the language would hold both",
}

// NextUnscheduled is NextTimer without the times of schedules and the retries of their runs. It
// must not be called during Apply.
func (m *Machine) NextUnscheduled() (ms int64, ok bool) {
	if m.working.Load() {
		return 0, true
	}
	next := min(m.effects.NextUnscheduled(), m.sweeper.NextExpiry(), m.outside.NextDeadline())
	return next, next != effects.Never
}

// skipOverdue executes the verb skip of timersCommand.
func (ts *timers) skipOverdue(e *core.Entry, command string) (core.Result, error) {
	ok, err := ts.effects.SkipOverdue(command, e.Time/1e6, ts.nextTime)
	if err != nil {
		return core.Result{}, fmt.Errorf("skip times at index %d: %w", e.Index, err)
	}
	if !ok {
		return script.Failed(NoTimer, fmt.Sprintf("there is no schedule %q", command)), nil
	}
	ts.reportSkipped(e)
	return core.Result{Value: ts.writer.Nothing}, nil
}

// reportSkipped reports the times that were skipped since its last call. Those that the state
// does not record get no event, which would change what old logs do.
func (ts *timers) reportSkipped(e *core.Entry) {
	for _, k := range ts.effects.TakeSkipped() {
		f := core.Failure{Code: skippedCode, Message: describeSkip(&k.Skip)}
		id := cmp.Or(k.Within, k.ID).String()
		if k.Within != (effects.TimerID{}) {
			about := skipFields(&k.Skip)
			about["code"], about["timer"] = f.Code, id
			event := reply([]any{failuresTopic, about}).Value
			if ts.allows(len(event)) && ts.effects.Emit(event) == nil { // the state has the report anyway
				ts.effects.Commit()
			}
		}
		if c := ts.writer.Counter; c != nil {
			c.Note(stats.Timer, k.Command, &f)
		}
		if ts.failures.report != nil {
			ts.failures.report(FailedTimer{
				Entry: e.Position, ID: id, Command: k.Command, Failure: f, Fate: TimerSkipped,
			})
		}
	}
}

// skipFields returns the fields that events and lists have for skipped times.
func skipFields(k *effects.Skip) map[string]any {
	about := map[string]any{
		"command": k.Command, "reason": string(k.Reason), "message": describeSkip(k),
		"first": k.ID.Due, "last": k.Last, "count": k.Count,
	}
	if k.HasMore {
		about["more"] = true
	}
	if k.HasGaps {
		about["gaps"] = true
	}
	return about
}

// describeSkip says which times were skipped, and why. Events have the text, so it is replicated.
func describeSkip(k *effects.Skip) string {
	shown := func(ms int64) string { return time.UnixMilli(ms).UTC().Format(time.RFC3339) }
	which := fmt.Sprint(k.Count, " times")
	if k.HasGaps {
		which = fmt.Sprint(k.Count, " of the times")
	}
	if k.HasMore {
		which = "more than " + which
	}
	which += " from " + shown(k.ID.Due) + " to " + shown(k.Last)
	if k.Count == 1 {
		which = "the time " + shown(k.Last)
	}
	return which + ", " + skipCauses[k.Reason]
}

// addSkips adds the skipped times of a store to a status.
func addSkips(status *core.TimerStatus, fx *effects.Store) {
	for _, k := range slices.Backward(effects.Skips(fx.Live())) {
		sum := &status.Skipped
		if k.Reason == effects.GivenUp {
			sum = &status.GivenUp
		}
		if *sum == nil {
			*sum = new(core.SkippedTimes)
		}
		(*sum).Count += k.Count
		if len((*sum).Ranges) < maxStatusRanges {
			(*sum).Ranges = append((*sum).Ranges, k.Command+": "+describeSkip(&k))
		} else {
			(*sum).MoreRanges++
		}
	}
}
