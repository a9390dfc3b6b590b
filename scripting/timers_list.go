package scripting

import (
	"iter"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// timersQuery lists timers. Package reserved describes its arguments and its answer.
const timersQuery = names.Timers

// maxTimerID bounds the id of a timer in a reserved call, in bytes.
const maxTimerID = 64

// timerKinds are the lists to which timersQuery can be limited.
var timerKinds = []string{"pending", "held", "skipped", "schedules"}

// listTimers answers timersQuery.
func (v *view) listTimers(a *arguments) core.Result {
	limit, kind := min(int(a.whole()), maxListed), ""
	var after *effects.TimerID
	isValid := true
	if a.Left() > 0 {
		kind = a.text(state.MaxName)
		if text := a.text(maxTimerID); text != "" {
			after = new(effects.TimerID)
			*after, isValid = effects.ParseTimer(text)
		}
		isValid = isValid && slices.Contains(timerKinds, kind)
	}
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !isValid:
		return script.Failed(BadArguments, timersQuery+": not a kind of timers, or not an id")
	}
	limits := map[string]int{kind: limit}
	if kind == "" {
		limits = map[string]int{"pending": limit, "held": limit, "skipped": limit}
	}
	skips := effects.Skips(v.effects)
	pending, held := effects.CountTimers(v.effects)
	dst := value.AppendMap(nil, 2+2*min(held, 1)+2*min(len(skips), 1))
	dst = value.AppendNumber(value.AppendString(dst, "count"), float64(pending))
	if held > 0 {
		dst = v.appendTimers(value.AppendString(dst, "held"), effects.HeldTimers(v.effects, after),
			limits["held"])
		dst = value.AppendNumber(value.AppendString(dst, "held_count"), float64(held))
	}
	if len(skips) > 0 {
		dst = appendSkips(value.AppendString(dst, "skipped"), skips, after, limits["skipped"])
		dst = value.AppendNumber(value.AppendString(dst, "skipped_count"), float64(len(skips)))
	}
	dst = value.AppendString(dst, "timers")
	if kind == "schedules" {
		return core.Result{Value: v.appendTimers(dst, effects.ScheduledTimers(v.effects), limit)}
	}
	return core.Result{Value: v.appendTimers(dst, effects.Timers(v.effects, after), limits["pending"])}
}

// appendSkips appends an array of the first skips after an id, which may be nil.
func appendSkips(dst []byte, skips []effects.Skip, after *effects.TimerID, limit int) []byte {
	list := []any{}
	for _, k := range skips {
		if len(list) < limit && (after == nil || k.ID.Compare(*after) > 0) {
			about := skipFields(&k)
			about["id"] = k.ID.String()
			list = append(list, about)
		}
	}
	return append(dst, reply(list).Value...)
}

// appendTimers appends an array of the first timers.
func (v *view) appendTimers(dst []byte, timers iter.Seq[effects.Timer], limit int) []byte {
	var list []byte
	n := 0
	for t := range timers {
		if n == limit || len(list) >= maxListedSize {
			break
		}
		about := map[string]any{"due": t.ID.Due, "id": t.ID.String()}
		if t.Failures > 0 {
			about["code"], about["message"] = t.Failure.Code, t.Failure.Message
			about["failures"] = t.Failures
			if t.RetryAt != effects.Never {
				about["retry"] = t.RetryAt
			}
		} else if effects.IsScheduled(v.effects, &t) {
			about["schedule"] = true
			if effects.CatchesUp(v.effects, t.Command()) {
				about["catch_up"] = true
			}
		}
		if t.IsRun {
			about["run"] = true
		}
		if t.IsRefused {
			about["refused"] = true
		}
		rest := reply(about).Value[1:] // without the head of a small map; call is the first key
		list = value.AppendString(value.AppendMap(list, 1+len(about)), "call")
		list, n = append(append(list, t.Call...), rest...), n+1
	}
	return append(value.AppendArray(dst, n), list...)
}
