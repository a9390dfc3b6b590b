package stored

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// ScheduledCall returns the call for the timer of a schedule. It leaves out the due time if the
// function has no parameter.
func ScheduledCall(s *script.Script, t *effects.Timer) []byte {
	if f, ok := s.Callable(t.Command()); !ok || f.Parameters > 0 || f.Variadic {
		return t.Call
	}
	return value.AppendString(value.AppendArray(nil, 1), t.Command())
}

// skipCauses explain the reasons for skipped times.
var skipCauses = map[effects.Reason]string{
	effects.Missed:  "missed while no timer could fire",
	effects.GivenUp: fmt.Sprintf("given up, because %d runs are held", effects.MaxHeldRuns),
	effects.Changed: "overdue when the schedule was changed or removed",
	effects.Dropped: "dropped by an operator",

	effects.Replaced: "replaced by a newer held run; version 9 of the language would hold both",
}

// SkipFields returns the fields that events and lists have for skipped times.
func SkipFields(k *effects.Skip) map[string]any {
	about := map[string]any{
		"command": k.Command, "reason": string(k.Reason), "message": DescribeSkip(k),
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

// DescribeSkip says which times were skipped, and why. Events have the text, so it is replicated.
func DescribeSkip(k *effects.Skip) string {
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
