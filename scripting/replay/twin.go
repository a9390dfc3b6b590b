package replay

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/journal"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// follower has the real machine of a tool.
type follower struct {
	machine tap.Machine
	journal journal.Reader
	began   position // of the current call
}

// real returns the script that runs, with its state.
func (f *follower) real() side {
	_, s := f.machine.Running()
	space, fx := f.machine.State()
	return side{s, space, fx, &f.journal}
}

// twin runs each call of a machine in a candidate too.
type twin struct {
	follower
	candidate *candidate // nil: none
	tried     outcome    // of the current call in the candidate
	err       error      // the first of the candidate's interpreter
}

// begin follows tap.Listener.BeginCall. For inspect, see candidate.try.
func (t *twin) begin(call *tap.Call, inspect func(position, core.Result)) {
	if t.candidate != nil && call.Undo == nil {
		var err error
		if t.tried, err = t.candidate.try(t.machine, call, inspect); err != nil {
			t.err, t.candidate = cmp.Or(t.err, err), nil
		}
	}
	t.began = t.real().position()
}

// end follows tap.Listener.EndCall. isCompared is false unless the candidate has run the call and
// the script has decided its real outcome: a node may have lacked the room for it.
func (t *twin) end(call *tap.Call, r core.Result) (_ []Difference, isCompared bool) {
	c := t.candidate
	if c == nil {
		return nil, false
	}
	defer c.mirror.endCall(r.Failure == nil)
	if call.Undo != nil || r.Failure != nil && reserved.IsNoRoom(r.Failure.Code) {
		return nil, false
	}
	real := t.real().outcomeOf(t.began, r)
	real.rows = c.mirror.convertedChanges(real.rows)
	return append(differencesOf(&real, &t.tried, t.real().s, c.s, call), c.otherInput...), true
}

// abort follows tap.Listener.Abort.
func (t *twin) abort() {
	if t.candidate != nil {
		t.candidate.mirror.abort()
	}
}

// commit follows tap.Listener.Commit. A push has renumbered the real collections by then, so its
// writes are not copied; the caller replaces the candidate afterwards.
func (t *twin) commit(cause string) {
	if t.candidate != nil && !changesScript(cause) {
		t.candidate.mirror.commit()
	}
}

func changesScript(cause string) bool {
	return cause == reserved.Push || cause == reserved.Rollback || cause == reserved.Upgrade ||
		cause == reserved.Install
}
