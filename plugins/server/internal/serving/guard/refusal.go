package guard

import (
	"net/http"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// behindError answers a request that the node would refuse based on a state that may be outdated.
// Clients repeat it, at another node unless it is for this one only.
type behindError struct{ isLocal bool }

func (behindError) Error() string {
	return "this node cannot confirm with a leader that its users and its script are up to date, " +
		"which it must before it refuses a request or reports on users"
}

func (e behindError) Unwrap() []error {
	if e.isLocal {
		return []error{api.ErrNoLeader, core.ErrBusy}
	}
	return []error{api.ErrNoLeader, &core.NotLeaderError{}}
}

// tryAgain answers a call about which the node cannot decide.
func (c *call) tryAgain() { c.fail(behindError{c.request.Local}) }

// confirm checks a refused call again once the node has caught up, unless that has failed already.
func (c *call) confirm() {
	if c.retried > 0 {
		c.tryAgain()
		return
	}
	c.guard.retry(c)
}

// mayMeetOldState reports whether a request can be refused by a state that lacks acknowledged
// commands: a query by the state of this node, a command by that of a new or deposed leader.
func mayMeetOldState(r *core.Request) bool {
	return r.Kind.IsCommand() ||
		r.Kind == core.RequestQuery && (r.Level == core.Stale || r.Level == core.Bounded)
}

// isDoubtful reports whether a reply is a final refusal that may come from such a state. A command
// that has an index was refused in the log, by the right state.
func isDoubtful(request *core.Request, r *core.Reply) bool {
	f := r.Result.Failure
	if f == nil || r.Err != nil || !mayMeetOldState(request) ||
		request.Kind.IsCommand() && r.Index != 0 {
		return false
	}
	status := api.OutcomeOf(f).HTTP
	return status >= http.StatusBadRequest && status <= http.StatusNotFound
}

// isLeaderBehind reports whether the leader has refused arguments that the machine of this node,
// which has caught up, accepts.
func (c *call) isLeaderBehind(f *core.Failure) bool {
	m := c.guard.machineOf(c.request.Group).Admitter
	if m == nil || f.Code != "bad_arguments" || !c.request.Kind.IsCommand() {
		return false
	}
	command := c.request.Data
	if c.request.Kind != core.RequestCommand {
		_, command, _ = session.Decode(command) // as in intentOf
	}
	return m.Admit(command) == nil
}

// unchecked is the core.Caller of an anonymous request while access control is off. It is cheaper
// than a call, which it only becomes for a doubtful refusal.
type unchecked struct {
	guard   *Guard
	request core.Request
}

// submitUnchecked passes anonymous requests on.
func (g *Guard) submitUnchecked(requests []core.Request) {
	b := batch{guard: g, allowed: g.buffers.Get().(*[]core.Request)}
	*b.allowed = append(*b.allowed, requests...)
	for i := range requests {
		if mayMeetOldState(&requests[i]) {
			u := g.unchecked.Get().(*unchecked)
			u.request, (*b.allowed)[i].Caller = requests[i], u
		}
	}
	b.submit()
}

// Replied implements core.Caller.
func (u *unchecked) Replied(_ uint64, r core.Reply) {
	if isDoubtful(&u.request, &r) {
		if c := (&call{guard: u.guard, request: u.request}); c.isForOther() {
			c.confirmOwn()
		} else {
			c.confirm()
		}
	} else {
		u.request.Caller.Replied(u.request.Token, r)
	}
	u.request = core.Request{}
	u.guard.unchecked.Put(u)
}

// HasLeft implements core.Leaver.
func (u *unchecked) HasLeft(uint64) bool { return u.request.IsAbandoned() }
