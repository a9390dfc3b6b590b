package scripting

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// nextTime is an effects.NextTime. The schedule has been checked, so an error stops the replica.
func (a *active) nextTime(of effects.Schedule, after int64) (int64, error) {
	due, err := script.ZonesIn(a.live, of.Version).Next(of.Cron, after, of.Zone)
	if err != nil {
		return 0, fmt.Errorf("find the next time of the schedule %s: %w", of.Command, err)
	}
	return due, nil
}

// scheduledCall returns the call for the timer of a schedule. It leaves out the due time if the
// function has no parameter.
func scheduledCall(s *script.Script, t *effects.Timer) []byte {
	if f, ok := s.Callable(t.Command()); !ok || f.Parameters > 0 || f.Variadic {
		return t.Call
	}
	return value.AppendString(value.AppendArray(nil, 1), t.Command())
}

// stall is a schedule whose timer lies beyond its next time.
type stall struct {
	command string
	due     int64
}

// findStall publishes a schedule that is stalled at a time of the log. Only a restore sets that
// time back, so this is called after one, and after each batch until none is left.
func (ts *timers) findStall(time int64) {
	var found *stall
	if command, due := ts.effects.Stalled(time/1e6, ts.nextTime); command != "" && time != 0 {
		found = &stall{command, due}
	}
	ts.stalled.Store(found)
}
