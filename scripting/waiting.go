package scripting

import (
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/state"
)

// From core.LevelBounds on, a timer or an answer whose command has no room is held until there is
// some. The timekeeper then submits calls.Resume, which the leader keeps out of the log while
// the smallest of these commands would not fit. So waiting writes no entries.

// waiting tells other goroutines about the timers and answers that wait for room. It is not
// replicated, and no result depends on it.
type waiting struct {
	mayFit atomic.Bool  // see AwaitsRoom
	needed atomic.Int64 // the least growth that was refused since they last ran; zero: unknown
}

// AwaitsRoom reports whether timers or answers wait for room, and one may fit the size limit. A
// change calls the function of OnTimer. It may be called from any goroutine.
func (m *Machine) AwaitsRoom() bool { return m.active.AwaitsRoom() }

// AwaitsRoom reports whether a timer or an answer that waits may fit; see Machine.AwaitsRoom. It
// may be called from any goroutine.
func (a *active) AwaitsRoom() bool { return a.waiting.mayFit.Load() }

// note records the growth of a command that was refused.
func (w *waiting) note(bytes int64) {
	if was := w.needed.Load(); was == 0 || bytes < was {
		w.needed.Store(bytes)
	}
}

// least returns the bytes that each waiting command needs at least.
func (w *waiting) least() int64 { return max(w.needed.Load(), 1) }

// AllowsWaiting reports whether the feature level lets timers and answers wait for room. It may be
// called from any goroutine.
func (a *active) AllowsWaiting() bool { return a.bounds.isEnabled.Load() }

// ForgetNeededRoom forgets the growth that was refused, because the commands may now need less.
func (a *active) ForgetNeededRoom() { a.waiting.needed.Store(0) }

// SetWaiting updates the result of AwaitsRoom, and reports whether that has changed. waits says
// whether a timer or an answer waits for room.
func (a *active) SetWaiting(waits bool) bool {
	w := &a.waiting
	if !waits && w.needed.Load() != 0 {
		w.needed.Store(0)
	}
	mayFit := waits && a.AllowsWaiting() && a.fitsLimit(w.least())
	return mayFit != w.mayFit.Load() && w.mayFit.CompareAndSwap(!mayFit, mayFit)
}

// fitsLimit reports whether the size limit lets the state grow by so many bytes.
func (a *active) fitsLimit(bytes int64) bool {
	return a.limit.bytes == 0 || a.size()+bytes <= a.limit.bytes
}

// PublishWaiting updates the result of AwaitsRoom after a batch, and reports whether it has
// changed.
func (o *outside) PublishWaiting() bool {
	waits := o.effects.WaitingTimers() > 0
	if box := o.outbox.Load(); box != nil && !waits {
		waits = slices.ContainsFunc(box.Loads, func(l ServiceLoad) bool { return l.WaitingBytes > 0 })
	}
	return o.SetWaiting(waits)
}

// resumeWaiting executes calls.Resume. It runs waiting answers, as many as an entry may fire
// timers, and leaves the held timers to the next @fire.
func (ts *timers) resumeWaiting(e *core.Entry) (core.Result, error) {
	ts.ForgetNeededRoom()
	ts.effects.RetryWaiting(e.Time / 1e6)
	var spent script.Usage
	var ran uint64
	for c := range ts.outside.waitingCalls {
		ran++
		ts.outside.deliver(e, c, heldAnswer(&c), ran)
		spent.Steps, spent.Bytes = spent.Steps+ts.spent.Steps, spent.Bytes+ts.spent.Bytes
		if err := ts.reload(e.Index); err != nil {
			return core.Result{}, err
		}
		if ran == MaxFired || spent.Steps >= ts.writer.Limits().Steps {
			break
		}
	}
	*ts.spent = spent
	return core.Result{Value: ts.writer.Nothing}, nil
}

// waitingCalls yields the calls whose answers wait for room. The outbox may change meanwhile.
func (o *outside) waitingCalls(yield func(OutsideCall) bool) {
	if o.outboxAt < 0 {
		return
	}
	var page []state.Pair
	for _, load := range o.box().Loads() {
		lo := script.CallsKey(script.HeldCalls, load.Service)
		for hi := lo + state.BehindRank; load.WaitingBytes > 0; {
			if page = o.live.Page(page[:0], o.outboxAt, lo, hi, 1); len(page) == 0 {
				break
			}
			lo = page[0].Key + "\x00"
			if c := script.DecodeOutsideCall(page[0]); script.WaitsForRoom(&c) && !yield(c) {
				return
			}
		}
	}
}
