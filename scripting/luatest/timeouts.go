package luatest

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// CheckTimeout looks at the arguments of the function of scripting.Machine.OnTimeout. outcome is
// "timed_out", or as for CheckAnswer if the call is held. The error is that of a crash.
func CheckTimeout(c *scripting.OutsideCall, f *core.Failure) (outcome string, _ error) {
	switch {
	case f == nil:
		return "timed_out", nil
	case IsCrash(f):
		return "held:" + f.Code, fmt.Errorf("%s had a script error on the timeout of %s: %w", c.Command,
			c.Service, f)
	}
	return "held:" + f.Code, nil
}

// timedOut records a timeout. A crash fails the test.
func (w *world) timedOut(c *scripting.OutsideCall, f *core.Failure) {
	outcome, crash := CheckTimeout(c, f)
	w.broken = cmp.Or(w.broken, crash)
	if len(w.timeouts) < maxEvents {
		w.timeouts = append(w.timeouts, outcome)
	}
	if f != nil && w.heldTimeout == nil {
		w.heldTimeout = fmt.Errorf("the request %s has timed out, and is held: %w", c.ID, f)
	}
}

// isUnanswered reports whether a random test leaves a call to its timeout. It does so with a
// quarter of those that have a deadline.
func isUnanswered(c *scripting.OutsideCall) bool { return c.Deadline != 0 && c.Key()[1] < '4' }
