package scripting

import (
	"iter"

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

// listTimers answers timersQuery.
func (v *view) listTimers(a *arguments) core.Result {
	limit, kind := min(int(a.whole()), maxListed), ""
	var after *effects.TimerID
	isValid := true
	if a.left > 0 {
		kind = a.text(state.MaxName)
		if text := a.text(maxTimerID); text != "" {
			after = new(effects.TimerID)
			*after, isValid = effects.ParseTimer(text)
		}
		isValid = isValid && (kind == "pending" || kind == "held")
	}
	switch failure := a.end(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !isValid:
		return script.Failed(BadArguments, timersQuery+": not a kind of timers, or not an id")
	}
	limits := map[bool]int{true: limit}
	pending, held := effects.CountTimers(v.effects)
	dst := value.AppendMap(nil, 2+2*min(held, 1))
	dst = value.AppendNumber(value.AppendString(dst, "count"), float64(pending))
	if held > 0 {
		dst = v.appendTimers(value.AppendString(dst, "held"), effects.HeldTimers(v.effects, after),
			limits[kind != "pending"])
		dst = value.AppendNumber(value.AppendString(dst, "held_count"), float64(held))
	}
	return core.Result{Value: v.appendTimers(value.AppendString(dst, "timers"),
		effects.Timers(v.effects, after), limits[kind != "held"])}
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
		}
		rest := reply(about).Value[1:] // without the head of a small map; call is the first key
		list = value.AppendString(value.AppendMap(list, 1+len(about)), "call")
		list, n = append(append(list, t.Call...), rest...), n+1
	}
	return append(value.AppendArray(dst, n), list...)
}
