package deferred

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
)

// From the first script with schedules and lua.Rules.EveryRun on, each time of a schedule runs, is
// held, or is reported as skipped, whatever scripts follow.

// skippedCode is the code in the reports of skipped times.
const skippedCode = "skipped"

// maxStatusRanges is the number of ranges in a core.SkippedTimes.
const maxStatusRanges = 8

// skipOverdue executes the verb skip of @timers.
func (ts *Timers) skipOverdue(e *core.Entry, command string) (core.Result, error) {
	ok, err := ts.Effects.SkipOverdue(command, e.Time/1e6, ts.NextTime)
	if err != nil {
		return core.Result{}, fmt.Errorf("skip times at index %d: %w", e.Index, err)
	}
	if !ok {
		return script.Failed(NoTimer, fmt.Sprintf("there is no schedule %q", command)), nil
	}
	ts.ReportSkipped(e)
	return core.Result{Value: ts.Writer.Nothing}, nil
}

// ReportSkipped reports the times that were skipped since its last call. Those that the state
// does not record get no event, which would change what old logs do.
func (ts *Timers) ReportSkipped(e *core.Entry) {
	for _, k := range ts.Effects.TakeSkipped() {
		f := core.Failure{Code: skippedCode, Message: stored.DescribeSkip(&k.Skip)}
		id := cmp.Or(k.Within, k.ID).String()
		if k.Within != (effects.TimerID{}) {
			about := stored.SkipFields(&k.Skip)
			about["code"], about["timer"] = f.Code, id
			event := requests.Reply([]any{failuresTopic, about}).Value
			if ts.Allows(len(event)) && ts.Effects.Emit(event) == nil { // the state has the report anyway
				ts.Effects.Commit()
			}
		}
		if c := ts.Writer.Counter; c != nil {
			c.Note(stats.Timer, k.Command, &f)
		}
		if ts.failures.report != nil {
			ts.failures.report(FailedTimer{
				Entry: e.Position, ID: id, Command: k.Command, Failure: f, Fate: TimerSkipped,
			})
		}
	}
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
			(*sum).Ranges = append((*sum).Ranges, k.Command+": "+stored.DescribeSkip(&k))
		} else {
			(*sum).MoreRanges++
		}
	}
}

// stall is a schedule whose timer lies beyond its next time.
type stall struct {
	command string
	due     int64
}

// FindStall publishes a schedule that is stalled at a time of the log. Only a restore sets that
// time back, so this is called after one, and after each batch until none is left.
func (ts *Timers) FindStall(time int64) {
	var found *stall
	if command, due := ts.Effects.Stalled(time/1e6, ts.NextTime); command != "" && time != 0 {
		found = &stall{command, due}
	}
	ts.stalled.Store(found)
}
