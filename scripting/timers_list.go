package scripting

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/value"
	names "github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// timersQuery lists timers. Package reserved describes its argument and its answer.
const timersQuery = names.Timers

// listTimers answers timersQuery.
func (v *view) listTimers(a *arguments) core.Result {
	limit := min(int(a.whole()), maxListed)
	if failure := a.end(); failure != nil {
		return core.Result{Failure: failure}
	}
	var list []byte
	n := 0
	for id, call := range effects.Timers(v.effects, limit) {
		if len(list) >= maxListedSize {
			break
		}
		list = append(value.AppendString(value.AppendMap(list, 3), "call"), call...)
		list = value.AppendNumber(value.AppendString(list, "due"), float64(id.Due))
		list = value.AppendString(value.AppendString(list, "id"), id.String())
		n++
	}
	dst := value.AppendString(value.AppendMap(nil, 2), "count")
	dst = value.AppendNumber(dst, float64(effects.CountTimers(v.effects)))
	return core.Result{Value: append(value.AppendArray(value.AppendString(dst, "timers"), n), list...)}
}
