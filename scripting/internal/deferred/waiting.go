package deferred

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// PublishWaiting updates the result of State.AwaitsRoom after a batch, and reports whether it has
// changed.
func (o *Outside) PublishWaiting() bool {
	waits := o.Effects.WaitingTimers() > 0
	if box := o.outbox.Load(); box != nil && !waits {
		hasWaiting := func(l script.ServiceLoad) bool { return l.WaitingBytes > 0 }
		waits = slices.ContainsFunc(box.Loads, hasWaiting)
	}
	return o.SetWaiting(waits)
}

// ResumeWaiting executes calls.Resume. It runs waiting answers, as many as an entry may fire
// timers, and leaves the held timers to the next @fire.
func (ts *Timers) ResumeWaiting(e *core.Entry) (core.Result, error) {
	ts.ForgetNeededRoom()
	ts.Effects.RetryWaiting(e.Time / 1e6)
	var spent script.Usage
	var ran uint64
	for c := range ts.outside.waitingCalls {
		ran++
		ts.outside.deliver(e, c, heldAnswer(&c), ran)
		spent.Steps, spent.Bytes = spent.Steps+ts.spent.Steps, spent.Bytes+ts.spent.Bytes
		if err := ts.reload(e.Index); err != nil {
			return core.Result{}, err
		}
		if ran == MaxFired || spent.Steps >= ts.Writer.Limits().Steps {
			break
		}
	}
	*ts.spent = spent
	return core.Result{Value: ts.Writer.Nothing}, nil
}

// waitingCalls yields the calls whose answers wait for room. The outbox may change meanwhile.
func (o *Outside) waitingCalls(yield func(script.OutsideCall) bool) {
	if o.outboxAt < 0 {
		return
	}
	var page []state.Pair
	for _, load := range o.box().Loads() {
		lo := script.CallsKey(script.HeldCalls, load.Service)
		for hi := lo + state.BehindRank; load.WaitingBytes > 0; {
			if page = o.Live.Page(page[:0], o.outboxAt, lo, hi, 1); len(page) == 0 {
				break
			}
			lo = page[0].Key + "\x00"
			if c := script.DecodeOutsideCall(page[0]); reserved.IsHeldForRoom(c.Held) && !yield(c) {
				return
			}
		}
	}
}
