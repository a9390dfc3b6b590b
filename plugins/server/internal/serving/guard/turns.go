package guard

import (
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

const (
	// maxDelay is how long a call waits at most for the debt of its user to be paid. It is
	// well below client.DefaultAttemptTimeout, after which a gateway or a Go client gives the node
	// up, and would never read the refusal.
	maxDelay = 500 * time.Millisecond
	// windowPause is how often the calls that wait for answers to others are checked for clients
	// who have left.
	windowPause = 100 * time.Millisecond
)

// errDelayed says that a call waits for its turn, and is then checked again.
var errDelayed = errors.New("the call waits for its turn")

// takeTurn counts an allowed call in the account of its user, once. The error is errDelayed, or an
// access.QuotaError. The queries of stored users do not count: core/node isolates slow ones.
func (b *batch) takeTurn(c *call) error {
	if c.ticket.account != nil || !isForMachine(c.request.Kind) || c.note != "" {
		return nil
	}
	return b.takeTurnOf(c, c.accountName())
}

// takeTurnOf is takeTurn in the account with a name.
func (b *batch) takeTurnOf(c *call, name string) error {
	s, r, last := &b.guard.accounts, &c.request, &b.account
	if name == access.Visitors {
		last = &b.crowd
	}
	if key := (accountKey{max(r.Group, core.DefaultGroup), name}); *last == nil || (*last).key != key {
		*last = s.open(key, isVisitor(name) || c.claims != "" && c.sender == "", b.now)
	}
	a := *last
	if !a.isEndUser && (!r.Kind.IsCommand() || len(r.Data) < minWatchedBytes && !a.isWatched.Load()) {
		return nil
	}
	t := ticket{account: a, fixed: c.dataCost(), since: b.now}
	switch poll := pollOf(r); poll {
	case noPoll:
		t.fixed += callCost
	case listingPoll, tagsPoll: // it runs no function, and may serve other users too
		return nil
	}
	c.ticket = t
	s.mu.Lock()
	defer s.mu.Unlock()
	if a.delayed == 0 && s.admit(c, b.now) {
		return nil
	}
	s.pay(a, b.now)
	if wait := timeToPay(a.debt - a.advanced + a.delayedCost); wait > c.patience() &&
		s.isCrowded(a, b.now) {
		return a.refusal(max(wait, a.expectedWait(c, a.delayed, b.now)))
	}
	a.delayedAt = b.now
	a.delayed, a.delayedCost, b.delayed = a.delayed+1, a.delayedCost+t.fixed, append(b.delayed, c)
	a.updateWatched()
	return errDelayed
}

// patience returns how long a call may be expected to wait, and still be answered in time.
func (c *call) patience() time.Duration {
	if c.request.Deadline == 0 {
		return c.maxDelay()
	}
	return max(min(c.maxDelay(), time.Until(time.Unix(0, c.request.Deadline))/2), 0)
}

func (c *call) maxDelay() time.Duration {
	if isVisitor(c.sender) {
		return maxVisitorDelay
	}
	return maxDelay
}

// expectedWait returns the time after which a call would pass. It expects the user's unanswered
// calls to cost what the recent ones have, and likewise those of the waiting others that will pass.
func (a *account) expectedWait(c *call, others int, now core.Instant) time.Duration {
	unanswered := time.Duration(a.commands)*a.commandGuess.cost +
		time.Duration(a.calls-a.commands)*a.queryGuess.cost
	debt := max(a.debt, a.debt-a.advanced+unanswered)
	if left := c.maxDelay() - time.Duration(now-a.delayedAt); others > 0 && timeToPay(debt) <= left {
		each := a.guessFor(c.request.Kind.IsCommand()).cost + c.ticket.fixed
		return min(timeToPay(debt+time.Duration(others)*each), left+each*timeShare)
	}
	return timeToPay(debt)
}

// timeToPay returns the time after which a debt no longer holds calls back.
func timeToPay(debt time.Duration) time.Duration { return (debt - freeCost) * timeShare }

func (a *account) refusal(wait time.Duration) error {
	return core.WithRetryAfter(access.QuotaError(fmt.Sprintf("user %s has used more than a share "+
		"of the time of this machine, which is 1/%d beside other users", a.key.user, timeShare)), wait)
}

// delay makes calls wait for their turns. The calls before them must have been submitted, so that
// they keep their order.
func (g *Guard) delay(calls []*call) {
	g.accounts.mu.Lock()
	defer g.accounts.mu.Unlock()
	for _, c := range calls {
		a := c.ticket.account
		a.waiting = append(a.waiting, c)
		if a.wake == nil {
			wake := make(chan struct{}, 1)
			a.wake = wake
			g.spawn(func() { g.serve(a, wake) })
		}
	}
}

// verdict is a call that has left its queue, and the error for it if it was not admitted.
type verdict struct {
	call *call
	err  error
}

// serve passes on the calls that wait in an account, in their order, until there are none.
func (g *Guard) serve(a *account, wake <-chan struct{}) {
	for done := 0; ; {
		verdicts, pause := g.takeDue(a, done)
		if done = len(verdicts); done == 0 && pause == 0 {
			return
		}
		b := g.newBatch()
		for _, v := range verdicts {
			if v.err != nil {
				v.call.fail(v.err)
			} else {
				b.add(v.call)
			}
		}
		b.submit()
		if done > 0 {
			continue
		}
		select {
		case <-wake:
		case <-time.After(pause):
		case <-g.ctx.Done():
		}
	}
}

// takeDue removes the first calls of an account that need not wait any longer, and returns how long
// the next one has to. Without either, serve must end. done is the number that it last returned.
func (g *Guard) takeDue(a *account, done int) (due []verdict, pause time.Duration) {
	s, now := &g.accounts, g.config.Clock.Now()
	s.mu.Lock()
	defer s.mu.Unlock()
	a.delayed -= done
	a.updateWatched()
	for len(a.waiting) > 0 {
		v := verdict{call: a.waiting[0]}
		switch t, most := &v.call.ticket, v.call.maxDelay(); {
		case g.ctx.Err() != nil:
			v.err = core.ErrClosed
		case v.call.request.IsAbandoned():
			v.err = core.ErrBusy
		case s.admit(v.call, now):
		case a.debt <= freeCost:
			return due, windowPause
		case time.Duration(now-t.since) >= most || timeToPay(a.debt-a.advanced) > most:
			v.err = a.refusal(a.expectedWait(v.call, a.delayed-len(due)-1, now))
		default:
			return due, min(timeToPay(a.debt)+time.Microsecond, most-time.Duration(now-t.since))
		}
		a.waiting[0], a.delayedCost = nil, a.delayedCost-v.call.ticket.fixed
		a.waiting, due = a.waiting[1:], append(due, v)
	}
	if len(due) == 0 {
		a.waiting, a.wake = nil, nil
	}
	return due, 0
}
