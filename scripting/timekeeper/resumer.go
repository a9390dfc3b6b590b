package timekeeper

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/calls"
)

// resumePause is the time between two attempts to run what waits for room.
const resumePause = time.Second

// awaiter is a machine whose timers and answers may wait for room.
type awaiter interface{ AwaitsRoom() bool }

var _ awaiter = (*scripting.Machine)(nil)

// resumer submits calls.Resume while timers or answers wait for room. That becomes an entry only
// on a leader that has the room. Only the Keeper's goroutine uses it.
type resumer struct {
	group   core.GroupID
	machine awaiter       // nil: nothing waits
	replied chan struct{} // capacity 1; at most one command is outstanding

	isAsked bool
	next    time.Time // no attempt is made earlier
}

// Replied implements core.Caller. The machine shows the outcome.
func (r *resumer) Replied(uint64, core.Reply) { r.replied <- struct{}{} }

// ended records that the command was answered.
func (r *resumer) ended() { r.isAsked, r.next = false, time.Now().Add(resumePause) }

// step submits the command if it is due, or sets the timer for the next step.
func (r *resumer) step(node core.Service, timer *time.Timer) {
	switch {
	case r.machine == nil || r.isAsked || !r.machine.AwaitsRoom():
	case time.Now().Before(r.next):
		timer.Reset(time.Until(r.next))
	default:
		r.isAsked = true
		node.Submit([]core.Request{{
			Group: r.group, Kind: core.RequestCommand, Local: true, Data: []byte(calls.Resume),
			Caller: r,
		}})
	}
}
