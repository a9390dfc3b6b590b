package scripting

import (
	"bufio"

	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// A machine that has never stored a row takes any script, as if it had none; see
// installed.Script.LoadNext. Only a script with the rule AnyFirstScript records that it has had
// rows; for others, see countsAsUsed.

// emptiedMark precedes the size limit in the snapshot of a machine that has had rows, and has none
// now. Other snapshots need no mark.
const emptiedMark = "TLOCKHAD"

// emptiedDigest is what that adds to the digest: the bytes of emptiedMark.
const emptiedDigest = 0x544c4f434b484144

// isEmptied reports whether the machine has had rows, and has none now.
func (a *active) isEmptied() bool { return a.hadRows && !hasRows(a.writer, a.live) }

// hasRows reports whether a map of s has a row, or a state.value differs from its initial value.
func hasRows(s *script.Script, rows *state.View) bool {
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

// countsAsUsed reports whether a script has no record of its rows, and is taken to have had some:
// an empty queue must not take a script that was pushed to the wrong machine. For kv the present
// state decides, because a cluster may begin with it in an older version of the language.
func countsAsUsed(s *script.Script) bool {
	return !s.Rules.AnyFirstScript && s.Version != 0 && s.Name != "kv"
}

// HadRows reports whether the machine has had rows after some entry.
func (a *active) HadRows() bool { return a.hadRows }

// SetHadRows sets the result of HadRows, when the script or the state is replaced.
func (a *active) SetHadRows(had bool) { a.hadRows = had }

// noteRows updates the result of HadRows after an entry or a restore.
func (a *active) noteRows() {
	a.hadRows = a.writer.Rules.AnyFirstScript && (a.hadRows || hasRows(a.writer, a.live))
}

// readEmptiedMark reads emptiedMark, and reports whether it was there.
func readEmptiedMark(in *bufio.Reader) bool {
	if next, _ := in.Peek(len(emptiedMark)); string(next) != emptiedMark {
		return false // the next read finds any error
	}
	_, _ = in.Discard(len(emptiedMark)) // it is buffered
	return true
}

// isEmpty reports whether the state of the script s is what its installation has made: no row, no
// outside call, and no timer but those of schedules. timers may be nil.
func isEmpty(s *script.Script, rows, timers *state.View) bool {
	for i, name := range rows.Names() {
		switch {
		case i < len(s.Collections), name == script.RandomName, name == script.ZonesName,
			name == migratedName:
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
	return held == 0 && !hasRows(s, rows)
}

// isUnused reports whether the machine takes any script.
func (a *active) isUnused() bool {
	return !a.hadRows && !countsAsUsed(a.writer) && isEmpty(a.writer, a.live, a.effects.Live())
}

// isUnused reports whether the machine takes any script, as of the view.
func (v *view) isUnused() bool {
	return !v.hadRows && v.acquire() == nil && !countsAsUsed(v.s) && isEmpty(v.s, v.v, v.effects)
}

// forgetValues deletes the initial values of an unused machine.
func forgetValues(s *script.Script, space *state.Space) {
	for i, c := range s.Collections {
		if c.Single {
			space.Set(i, s.Single, nil)
		}
	}
}
