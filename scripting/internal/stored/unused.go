package stored

import (
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
)

// HasRows reports whether a map of s has a row, or a state.value differs from its initial value.
func HasRows(s *script.Script, rows *state.View) bool {
	for i := range s.Collections {
		if c := &s.Collections[i]; c.Single {
			if val, _ := rows.Get(i, s.Single); val != string(c.Initial) {
				return true
			}
		} else if rows.Len(i) > 0 {
			return true
		}
	}
	return false
}

// CountsAsUsed reports whether a script has no record of its rows, and is taken to have had some:
// an empty queue must not take a script that was pushed to the wrong machine. For kv the present
// state decides, because a cluster may begin with it in an older version of the language.
func CountsAsUsed(s *script.Script) bool {
	return !s.Rules.AnyFirstScript && s.Version != 0 && s.Name != "kv"
}

// IsEmpty reports whether the state of the script s is what its installation has made: no row, no
// outside call, and no timer but those of schedules. timers may be nil.
func IsEmpty(s *script.Script, rows, timers *state.View) bool {
	for i, name := range rows.Names() {
		switch {
		case i < len(s.Collections), name == script.RandomName, name == script.ZonesName,
			name == MigratedName:
		case name == script.OutboxName:
			if len(script.Outbox{View: rows, At: i}.Loads()) > 0 {
				return false
			}
		case rows.Len(i) > 0:
			return false
		}
	}
	for t := range effects.Timers(timers, nil) {
		if !effects.IsScheduled(timers, &t) {
			return false
		}
	}
	_, held := effects.CountTimers(timers)
	return held == 0 && !HasRows(s, rows)
}
