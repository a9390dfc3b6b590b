package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// The pause before a request is repeated doubles from the first to the last.
const (
	firstPause = 4 * time.Millisecond
	lastPause  = 128 * time.Millisecond
)

// attemptTime is the least time that must be left for a request to be repeated. An attempt that the
// deadline cuts off would turn a certain refusal into an unknown outcome.
const attemptTime = 100 * time.Millisecond

// Do submits a request and waits for its outcome until ctx ends. It repeats the request while there
// is no leader, and while the state does not include Request.AtLeast, unless the request is Local.
// Token and Caller are Do's. The default of Credentials is that of ctx.
//
// A refusal of the machine is returned as a *core.Failure. Other errors are those of core.Reply,
// ErrNoLeader, ErrReplyTooLarge and, for a query without an answer, the error of ctx. A command
// without an answer has core.ErrUnknownOutcome.
func Do(ctx context.Context, s core.Service, r core.Request) (core.Reply, error) {
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		reply, err := ask(ctx, s, r)
		isLeaderless := errors.Is(err, core.ErrNotLeader)
		if r.Local || !isLeaderless && (r.AtLeast == 0 || !errors.Is(err, core.ErrBusy)) {
			return reply, err
		}
		if isLeaderless {
			err = fmt.Errorf("%w: %w", ErrNoLeader, err)
		}
		if !hasTime(ctx, pause+attemptTime) {
			return reply, err
		}
		select {
		case <-time.After(pause):
		case <-ctx.Done():
		}
		if !hasTime(ctx, attemptTime) { // the pause may have ended late
			return reply, err
		}
	}
}

// hasTime reports whether ctx has not ended, and its deadline is at least d away.
func hasTime(ctx context.Context, d time.Duration) bool {
	end, ok := ctx.Deadline()
	return ctx.Err() == nil && (!ok || time.Until(end) >= d)
}

// answer is the core.Caller of one request.
type answer chan core.Reply

// Replied implements core.Caller.
func (a answer) Replied(_ uint64, r core.Reply) { a <- r }

// ask submits a request once and waits for the answer.
func ask(ctx context.Context, s core.Service, r core.Request) (core.Reply, error) {
	if err := ctx.Err(); err != nil {
		return core.Reply{}, err
	}
	done := make(answer, 1)
	r.Caller = done
	if r.Credentials == nil {
		r.Credentials = core.CredentialsOf(ctx)
	}
	if end, ok := ctx.Deadline(); ok {
		r.Deadline = end.UnixNano()
	}
	s.Submit([]core.Request{r})
	var reply core.Reply
	select {
	case reply = <-done:
	case <-ctx.Done():
		switch {
		case len(done) > 0: // both were ready
			reply = <-done
		case isReading(r.Kind):
			return reply, ctx.Err()
		default:
			return reply, fmt.Errorf("%w: no answer in time", core.ErrUnknownOutcome)
		}
	}
	err := errorOf(&reply)
	return reply, err
}

// isReading reports whether a request of this kind changes nothing.
func isReading(k core.RequestKind) bool {
	return k == core.RequestQuery || k == core.RequestBackup || k == core.RequestLog ||
		k == core.RequestProbe
}

// errorOf returns the error of a reply, be it the machine's or the node's.
func errorOf(r *core.Reply) error {
	switch n := len(r.Result.Value); {
	case r.Err != nil:
		return r.Err
	case r.Result.Failure != nil:
		return r.Result.Failure
	case n > MaxReplyBytes:
		r.Result.Value = nil
		return fmt.Errorf("%w: %d bytes, at most %d", ErrReplyTooLarge, n, MaxReplyBytes)
	}
	return nil
}
