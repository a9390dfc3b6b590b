package timekeeper

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// stalled is the pause after a command that has freed nothing, as while a snapshot is written.
const stalled = time.Second

// holder is a machine that frees memory with each scripting.Fire.
type holder interface{ Unfreed() int }

var _ holder = (*scripting.Machine)(nil)

// freer proposes scripting.Fire while its replica has memory to free. That differs between
// replicas, so a follower does too. Only the Keeper's goroutine uses it.
type freer struct {
	group   core.GroupID
	machine holder          // nil: it frees all at once
	replies chan core.Reply // capacity 1; at most one command is outstanding

	isAsking bool
	had      int       // the result of Unfreed at the last command; zero: nothing was left
	next     time.Time // of the next command
}

// Replied receives the outcome of the command; see core.Caller.
func (f *freer) Replied(_ uint64, r core.Reply) { f.replies <- r }

// ended records that the command was answered.
func (f *freer) ended() { f.isAsking, f.next = false, time.Now().Add(again) }

// step proposes the command if it is due, and sets the timer for the next step.
func (f *freer) step(node core.Service, timer *time.Timer) {
	if f.machine == nil || f.isAsking {
		return
	}
	left, next := f.machine.Unfreed(), f.next
	if f.had != 0 && left >= f.had {
		next = next.Add(stalled)
	}
	switch {
	case left == 0:
		f.had = 0
	case time.Now().Before(next):
		timer.Reset(time.Until(next))
	default:
		f.isAsking, f.had = true, left
		node.Submit([]core.Request{{
			Group: f.group, Kind: core.RequestCommand, Data: scripting.Fire(), Caller: f,
		}})
	}
}
