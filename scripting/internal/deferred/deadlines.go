package deferred

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
)

// A call with the option within has a deadline in the time of the log. The leader's caller begins
// no attempt from then on, and @fire ends the call with a timeout. So a timeout needs no caller: it
// also ends a call that is held, paused or to a service that the leader lacks. The log orders the
// timeout and a late answer, and the first of them ends the call.
//
// Attempts are not logged, so a timeout never says that the service has not got the request.

// The answer of a timeout, for a script that does not look at its field timeout. Scripts take a
// status of 4xx for a failure, and no service ends a call with this one unless final lists it.
const (
	timeoutStatus = 408
	timeoutBody   = `{"error":"timeout"}`
)

// OnTimeout has f called for each call that reaches its deadline; see Machine.OnTimeout.
func (o *Outside) OnTimeout(f func(*script.OutsideCall, *core.Failure)) { o.onTimeout = f }

// NextDeadline returns the earliest deadline as of the last batch, in milliseconds, or
// effects.Never. It may be called from any goroutine.
func (o *Outside) NextDeadline() int64 { return o.deadline.Load() }

// timeOut ends the call with the earliest deadline, if that has come, and reports whether it has
// done so. For salt, see Executor.
func (o *Outside) timeOut(e *core.Entry, salt uint64) bool {
	deadline, id := o.firstDeadline()
	if deadline > e.Time/1e6 {
		return false
	}
	c, ok := o.box().Find(script.PendingCalls, id)
	if !ok {
		c, _ = o.box().Find(script.HeldCalls, id) // each deadline has its call
	}
	failure := o.deliver(e, c, callAnswer{status: timeoutStatus, body: new(timeoutBody),
		isTimeout: true}, salt)
	if o.onTimeout != nil {
		o.onTimeout(&c, failure)
	}
	return true
}

// firstDeadline returns the earliest deadline of the calls without an answer, and the id of that
// call, or effects.Never.
func (o *Outside) firstDeadline() (ms int64, id string) {
	if o.outboxAt >= 0 {
		if ms, id, ok := o.box().FirstDeadline(); ok {
			return ms, id
		}
	}
	return effects.Never, ""
}
