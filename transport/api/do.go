package api

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// The defaults of Retry.FirstPause and Retry.LastPause.
const (
	firstPause = 4 * time.Millisecond
	lastPause  = 128 * time.Millisecond
)

// attemptTime is the Retry.Reserve of Do.
const attemptTime = 100 * time.Millisecond

// Do submits a request and waits for its outcome until ctx ends. It repeats the request while there
// is no leader, and while the state does not include Request.AtLeast, unless the request is Local.
// It does not begin to wait at a server that answers ErrCutOff.
// Token and Caller are Do's. The default of Credentials is that of ctx.
//
// A refusal of the machine is returned as a *core.Failure. Other errors are those of core.Reply,
// ErrNoLeader, ErrReplyTooLarge and, for a query without an answer, the error of ctx. A command
// without an answer has core.ErrUnknownOutcome.
func Do(ctx context.Context, s core.Service, r core.Request) (core.Reply, error) {
	retry := Retry{NoLeader: !r.Local, Busy: !r.Local && r.AtLeast != 0, Reserve: attemptTime}
	reply, err := doForClient(ctx, s, r, retry)
	if retry.NoLeader {
		err = asNoLeader(err)
	}
	return reply, err
}

// asNoLeader adds ErrNoLeader to a core.ErrNotLeader. It is for a client that has not insisted on
// this node: to such a client the cluster is unavailable, and the request is not misdirected.
func asNoLeader(err error) error {
	if errors.Is(err, core.ErrNotLeader) && !errors.Is(err, ErrNoLeader) {
		return noLeaderError{err}
	}
	return err
}

// noLeaderError is an ErrNoLeader that wraps the last refusal.
type noLeaderError struct{ refusal error }

func (e noLeaderError) Unwrap() []error { return []error{ErrNoLeader, e.refusal} }

func (e noLeaderError) Error() string {
	if reason, ok := wire.CutNotLeader(e.refusal.Error()); ok {
		return "no leader is known" + reason
	}
	return "no leader: " + e.refusal.Error()
}

// ask is Do with one attempt.
func ask(ctx context.Context, s core.Service, r core.Request) (core.Reply, error) {
	return doForClient(ctx, s, r, Retry{})
}

// doForClient sends a request with the credentials of ctx, and limits the size of its reply.
func doForClient(
	ctx context.Context, s core.Service, r core.Request, retry Retry,
) (core.Reply, error) {
	if r.Credentials == nil {
		r.Credentials = core.CredentialsOf(ctx)
	}
	reply, err := (&Sender{Hold: holdOf(ctx)}).Do(ctx, s, r, retry)
	if n := len(reply.Result.Value); err == nil && n > MaxLargeReplyBytes {
		reply.Result.Value = nil
		err = fmt.Errorf("%w: %d bytes, at most %d", ErrReplyTooLarge, n, MaxLargeReplyBytes)
	}
	return reply, err
}

// Retry says when Sender.Do repeats a request. The zero value makes one attempt.
type Retry struct {
	NoLeader bool // repeat after core.ErrNotLeader
	Busy     bool // repeat after core.ErrBusy
	Unknown  bool // repeat after core.ErrUnknownOutcome; only for requests that are applied once
	// CutOff lets a request begin to wait even after an ErrCutOff, other than ErrRemoved. A request
	// that is waiting already continues in any case.
	CutOff bool

	// The pause between two attempts doubles from FirstPause to LastPause. Defaults: 4 and 128 ms.
	FirstPause, LastPause time.Duration
	// Reserve is the minimum time that must remain for another attempt, because an attempt that the
	// deadline cuts off turns a definite refusal into an unknown outcome. If it is zero, attempts
	// continue until the deadline, and the last refusal then also matches the context's error.
	Reserve time.Duration
	// Timeout is a deadline that needs no context of its own. Zero: none.
	Timeout time.Duration
	// Closed ends a pause with core.ErrClosed. It may be nil.
	Closed <-chan struct{}

	isQuotaFinal bool // Busy does not cover access.ErrQuota
}

// repeats reports whether a request is repeated after an error.
func (p *Retry) repeats(err error) bool {
	if p.isQuotaFinal && errors.Is(err, access.ErrQuota) {
		return false
	}
	return p.NoLeader && errors.Is(err, core.ErrNotLeader) || p.Busy && errors.Is(err, core.ErrBusy) ||
		p.Unknown && errors.Is(err, core.ErrUnknownOutcome)
}

// givesUp reports whether a request does not begin to wait after the error of its first attempt.
func (p *Retry) givesUp(err error) bool {
	if p.CutOff {
		return errors.Is(err, ErrRemoved)
	}
	return errors.Is(err, ErrCutOff)
}

// Sender submits requests to a service and waits for their outcomes, one at a time. The zero value
// is ready for use. From its second request on, one that succeeds at once allocates nothing.
type Sender struct {
	// HasLeft, if set, reports whether the client has disconnected although the context has not ended.
	// The service may call it from any goroutine while a query runs, and end the query; see
	// core.Leaver.
	HasLeft func() bool
	// Hold, if set, counts the value of each reply, which is refused as by TakeReply if there is no
	// room. Such a request is not repeated. The owner releases the Hold. The data of a request that
	// gets no answer in time counts in its budget for as long as the service has it.
	Hold *core.Hold

	counted    *countedAnswer // the caller, if there is a budget
	caller     core.Caller    // passes replies to answer
	request    [1]core.Request
	answer     answer      // nil: none yet, or a reply may still arrive on the last one
	timer      *time.Timer // for Retry.Timeout
	wasUnknown bool
}

// Do submits a request, and repeats it as retry says, until ctx ends. It sets Caller and Deadline,
// and submits nothing after the deadline.
//
// A refusal of the machine is returned as a *core.Failure, other errors are those of core.Reply.
// Without an answer in time the error matches that of ctx, and also core.ErrUnknownOutcome unless
// the request is read-only.
func (s *Sender) Do(
	ctx context.Context, to core.Service, r core.Request, retry Retry,
) (core.Reply, error) {
	t := limitOf(ctx, retry.Timeout)
	s.wasUnknown = false
	if err := t.err(); err != nil {
		return core.Reply{}, err
	}
	most := cmp.Or(retry.LastPause, lastPause)
	isNew := true
	for pause := cmp.Or(retry.FirstPause, firstPause); ; pause = min(2*pause, most) {
		reply, err := s.attempt(t, to, r)
		if err == nil {
			return reply, nil
		}
		if isNew && retry.givesUp(err) {
			return reply, err
		}
		isNew = false
		if errors.Is(err, core.ErrUnknownOutcome) { // the service may notice the deadline first
			s.wasUnknown, err = true, ctxerr.Mark(err, ctxerr.Of(ctx))
		}
		if s.counted != nil && errors.Is(err, s.counted.budget.Refusal()) {
			return reply, err
		}
		wait := max(pause, core.RetryAfter(err))
		if !retry.repeats(err) || retry.Reserve > 0 && !t.has(wait+retry.Reserve) {
			return reply, err
		}
		select {
		case <-time.After(min(wait, t.left())):
		case <-ctx.Done():
		case <-retry.Closed:
			return reply, core.ErrClosed
		}
		if end := t.err(); end != nil && retry.Reserve == 0 {
			return reply, fmt.Errorf("%w: %w", end, err)
		}
		if !t.has(retry.Reserve) { // the pause may have ended late
			return reply, err
		}
	}
}

// WasUnknown reports whether an attempt of the last Do had an unknown outcome. If so, the request
// may have been carried out although a later attempt was refused.
func (s *Sender) WasUnknown() bool { return s.wasUnknown }

// attempt submits a request once and waits for the answer.
func (s *Sender) attempt(t limit, to core.Service, r core.Request) (core.Reply, error) {
	if s.answer == nil {
		s.newCaller()
	}
	if s.counted != nil {
		s.counted.kind, s.counted.reply = r.Kind, s.Hold.Sibling()
		s.counted.budget = s.Hold.Budget
	}
	r.Caller = s.caller
	if !t.end.IsZero() {
		r.Deadline = t.end.UnixNano()
	}
	s.request[0] = r
	to.Submit(s.request[:])
	s.request[0] = core.Request{}
	select {
	case reply := <-s.answer:
		return s.received(reply)
	case <-s.expiry(t):
	case <-t.ctx.Done():
	}
	if !s.abandon(len(r.Data)) { // both were ready
		return s.received(<-s.answer)
	}
	if r.Kind.IsHarmless() {
		return core.Reply{}, t.err()
	}
	return core.Reply{}, unansweredError{t.err()}
}

func (s *Sender) newCaller() {
	s.answer = make(answer, 1)
	switch watched := (watchedAnswer{s.answer, s.HasLeft}); {
	case s.Hold != nil && s.Hold.Budget != nil:
		s.counted = &countedAnswer{watchedAnswer: watched, budget: s.Hold.Budget}
		s.caller = s.counted
	case s.HasLeft != nil:
		s.caller = watched
	default:
		s.caller = s.answer
	}
}

// received moves the bytes of a reply into Hold.
func (s *Sender) received(reply core.Reply) (core.Reply, error) {
	if s.counted != nil {
		s.Hold.Set(s.Hold.Bytes() + s.counted.reply.Bytes())
		s.counted.reply.Release()
	}
	return reply, errorOf(&reply)
}

// abandon stops waiting for a request of n bytes. It returns false if the reply has come.
func (s *Sender) abandon(n int) bool {
	if s.counted != nil {
		s.counted.request = n
	}
	if !s.answer.put(core.Reply{}) {
		return false
	}
	s.answer = nil
	if s.counted != nil {
		s.counted.budget.Add(n)
	}
	return true
}

// expiry returns a channel that receives at the deadline, or nil if the context ends by then.
func (s *Sender) expiry(t limit) <-chan time.Time {
	switch {
	case !t.isOwn:
		return nil
	case s.timer == nil:
		s.timer = time.NewTimer(t.left())
	default:
		s.timer.Reset(t.left())
	}
	return s.timer.C
}

// answer is the core.Leaver of one request at a time. It has room for one reply. A Sender that
// stops waiting takes that room.
type answer chan core.Reply

// Replied implements core.Caller.
func (a answer) Replied(_ uint64, r core.Reply) { a.put(r) }

// HasLeft implements core.Leaver.
func (a answer) HasLeft(uint64) bool { return len(a) > 0 }

// put stores a reply, and reports whether it is the first.
func (a answer) put(r core.Reply) bool {
	select {
	case a <- r:
		return true
	default:
		return false
	}
}

// watchedAnswer is an answer for a Sender with HasLeft.
type watchedAnswer struct {
	answer
	hasLeft func() bool
}

// HasLeft implements core.Leaver.
func (a watchedAnswer) HasLeft(token uint64) bool {
	return a.answer.HasLeft(token) || a.hasLeft != nil && a.hasLeft()
}

// errorOf returns the error of a reply, be it the machine's or the node's.
func errorOf(r *core.Reply) error {
	if r.Err == nil && r.Result.Failure != nil {
		return r.Result.Failure
	}
	return r.Err
}

// unansweredError is the unknown outcome of a request whose time has ended.
type unansweredError struct{ end error }

func (unansweredError) Error() string {
	return core.ErrUnknownOutcome.Error() + ": no answer in time"
}

func (e unansweredError) Unwrap() []error { return []error{core.ErrUnknownOutcome, e.end} }

// limit is the time that a request has.
type limit struct {
	ctx   context.Context
	end   time.Time // zero: none
	isOwn bool      // end is before the deadline of ctx
}

func limitOf(ctx context.Context, timeout time.Duration) limit {
	end, ok := ctx.Deadline()
	if timeout != 0 {
		if own := time.Now().Add(timeout); !ok || own.Before(end) {
			return limit{ctx, own, true}
		}
	}
	return limit{ctx, end, false}
}

func (t limit) left() time.Duration {
	if t.end.IsZero() {
		return math.MaxInt64
	}
	return time.Until(t.end)
}

// has reports whether at least d is left.
func (t limit) has(d time.Duration) bool { return t.err() == nil && t.left() >= d }

// err returns why no time is left, or nil. It also reads the clock, because the timer of the
// context may fire after another timer that is due.
func (t limit) err() error {
	err := t.ctx.Err()
	switch {
	case err == nil && t.left() <= 0:
		return context.DeadlineExceeded
	case err == nil:
		return nil
	}
	if cause := context.Cause(t.ctx); !errors.Is(cause, err) {
		return fmt.Errorf("%w: %w", err, cause)
	}
	return context.Cause(t.ctx)
}
