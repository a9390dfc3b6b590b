package views

import (
	"iter"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/requests"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stored"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// timerKinds are the lists to which @timers can be limited.
var timerKinds = []string{"pending", "held", "skipped", "schedules"}

// Timers answers @timers.
func (v *View) Timers(a *requests.Arguments) core.Result {
	limit, kind := min(int(a.Whole()), maxListed), ""
	var after *effects.TimerID
	isValid := true
	if a.Left() > 0 {
		kind = a.Text(state.MaxName)
		if text := a.Text(requests.MaxTimerID); text != "" {
			after = new(effects.TimerID)
			*after, isValid = effects.ParseTimer(text)
		}
		isValid = isValid && slices.Contains(timerKinds, kind)
	}
	switch failure := a.End(); {
	case failure != nil:
		return core.Result{Failure: failure}
	case !isValid:
		return script.Failed(script.BadArguments, names.Timers+": not a kind of timers, or not an id")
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
			about := stored.SkipFields(&k)
			about["id"] = k.ID.String()
			list = append(list, about)
		}
	}
	return append(dst, requests.Reply(list).Value...)
}

// appendTimers appends an array of the first timers.
func (v *View) appendTimers(dst []byte, timers iter.Seq[effects.Timer], limit int) []byte {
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
		rest := requests.Reply(about).Value[1:] // without the head of a small map; call is the first key
		list = value.AppendString(value.AppendMap(list, 1+len(about)), "call")
		list, n = append(append(list, t.Call...), rest...), n+1
	}
	return append(value.AppendArray(dst, n), list...)
}
