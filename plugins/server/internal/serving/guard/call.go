package guard

import (
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// call is a request that is not answered yet. It is the core.Caller of the request that the guard
// makes of it. One goroutine owns it at a time.
type call struct {
	guard     *Guard
	request   core.Request   // as the client sent it
	policy    *access.Policy // the policy that it was last checked against
	user      string         // empty: access control was off
	claims    string         // of an end user
	note      string         // for the audit trail
	usage     *usage         // the usage that it is charged to; nil: none
	holder    *holder        // the share that it counts in; nil: none
	ticket    ticket         // for the time of its machine
	isShared  bool           // it counts in shares.total
	isPoll    bool           // it is charged to usage as a poll
	isTrusted bool
	isCurrent bool  // the node has applied all that was acknowledged when the call arrived
	retried   uint8 // how often the node has tried to catch up for it

	mayRoute bool    // it may be reserved.Route
	sender   string  // the account of that request; else empty
	group    *holder // the share of all visitors, if it counts in that
	passed   ticket  // that of its visitor, once ticket is that of all visitors

	waiting *waitingCommand // that it identifies the user of; else nil

	revocation access.Op // set for a change that the other groups may need; else empty
	isListing  bool      // it only reads the directory
	isRecorded bool      // its note is in the audit trail, or could not be put there
	isInTrail  bool      // its note was committed before it was submitted
	own        progress  // in catching up with its group, unless that is the default one
}

// stamp turns r into the request for an entry that names the user.
func (c *call) stamp(r *core.Request, of access.Content, content []byte) {
	s := access.Stamp{Content: of, Checked: c.policy.Index, User: c.user, Note: c.note}
	s.Claims = c.claims
	if isOther(r.Group) {
		s.Note = ""
		if of == access.OfSession { // the audit trail is in the default group
			s.Born = c.policy.Born(c.user)
		}
	}
	var head [access.MaxStamp]byte
	stamp := s.Append(head[:0])
	r.Kind = core.RequestStamped
	r.Data = append(append(make([]byte, 0, len(stamp)+len(content)), stamp...), content...)
}

// Replied implements core.Caller.
func (c *call) Replied(_ uint64, r core.Reply) {
	switch isDoubted := isDoubtful(&c.request, &r); {
	case c.missesChange(&r):
		c.guard.retry(c)
		return
	case c.isForOther():
		if c.doubts(&r, isDoubted) {
			return
		}
	case isDoubted && !c.isCurrent:
		c.confirm()
		return
	case c.isOutdated(&r), isDoubted && c.isLeaderBehind(r.Result.Failure):
		c.guard.retry(c)
		return
	}
	if c.request.Kind == core.RequestAccess && c.awaitsFloor(&r) {
		c.guard.spawn(func() { c.conclude(c.guard.spreadFloor(c, r)) })
		return
	}
	c.conclude(r)
}

// conclude answers a call that was submitted.
func (c *call) conclude(r core.Reply) {
	if c.note != "" {
		c.logAudit(&r)
	}
	if c.isInTrail && c.note != "" && c.request.Kind.IsCommand() && r.Result.Failure != nil {
		c.guard.spawn(func() { c.guard.recordRefusal(c, r) })
		return
	}
	c.finish(r)
}

// HasLeft implements core.Leaver.
func (c *call) HasLeft(uint64) bool { return c.request.IsAbandoned() }

// isOutdated reports whether the call has changed nothing, and was checked against a policy that no
// longer applies.
func (c *call) isOutdated(r *core.Reply) bool {
	f, kind := r.Result.Failure, c.request.Kind
	switch {
	case r.Err != nil:
		return false
	case f != nil && (f.Code == access.CodeOutdated || c.user == "" && *f == *access.Anonymous()):
		return true
	case c.isListing:
	case !kind.IsReadOnly():
		return false
	case kind == core.RequestLog && c.user == "" && c.guard.mayBeEnabledInLog():
		return true
	}
	now := c.guard.policy()
	return now != c.policy && !now.Upholds(c.user, c.policy.Index)
}

// fail answers a call that was not carried out.
func (c *call) fail(err error) {
	f, ok := errors.AsType[*core.Failure](err)
	if !ok {
		c.finish(core.Reply{Err: err})
		return
	}
	c.guard.config.Log.Debug("request refused", "from", c.address(), "err", err)
	c.finish(core.Reply{Result: core.Result{Failure: f}})
}

// finish answers the client.
func (c *call) finish(r core.Reply) {
	if c.usage != nil {
		c.guard.settle(c, &r)
	}
	if c.ticket.isAdmitted || c.passed.isAdmitted {
		c.guard.accounts.settle(c, &r)
	}
	if c.isShared {
		c.guard.shares.release(c)
	}
	c.request.Caller.Replied(c.request.Token, r)
}

// address returns the client's address, if it is known.
func (c *call) address() string {
	if from := c.request.Credentials; from != nil {
		return from.Address
	}
	return ""
}
