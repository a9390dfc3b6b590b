package api

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// stallTime is how long a stream waits for an answer. It is long enough for an election.
const stallTime = DefaultTimeout

// busyTime is how long a stream that has begun waits for a node that is ready, but busy.
const busyTime = time.Minute

// ErrStalled ends a stream that cannot tell whether there is anything new: the service has no
// leader, or has refused its queries for too long. The client continues elsewhere or later. The
// error also matches its cause.
var ErrStalled = errors.New("api: the stream cannot follow the cluster")

// patiently is Do for streams: it also repeats a query that was refused for the time being. If the
// service does not answer within limit, it returns an ErrStalled.
func patiently(
	ctx context.Context, s core.Service, r core.Request, limit time.Duration,
) (core.Reply, error) {
	return queryOfStream(ctx, s, r, Retry{Timeout: limit})
}

// opening is patiently for the first query of a stream, which a quota refuses at once.
func opening(
	ctx context.Context, s core.Service, r core.Request, limit time.Duration,
) (core.Reply, error) {
	return queryOfStream(ctx, s, r, Retry{Timeout: limit, isQuotaFinal: true})
}

func queryOfStream(
	ctx context.Context, s core.Service, r core.Request, p Retry,
) (core.Reply, error) {
	p.NoLeader, p.Busy, p.Unknown, p.Reserve = true, true, true, attemptTime
	reply, err := doForClient(ctx, s, r, p)
	switch {
	case err == nil || isFinal(err) || p.isQuotaFinal && errors.Is(err, access.ErrQuota):
		return reply, err
	case isOverBudget(ctx, err): // the client is to wait, not the stream with its memory
		return reply, err
	case ctx.Err() != nil:
		return reply, ctx.Err()
	}
	return reply, fmt.Errorf("%w: %w", ErrStalled, err)
}

// outlastLoad repeats an attempt of a stream that stalls only because its node is busy, for up to
// busyTime. Its client would otherwise connect again, and add to the load.
func (s *Streams) outlastLoad(ctx context.Context, attempt func() error) error {
	for end := time.Now().Add(busyTime); ; {
		err := attempt()
		if !errors.Is(err, ErrStalled) || errors.Is(err, core.ErrNotLeader) ||
			errors.Is(err, access.ErrQuota) || time.Now().After(end) || !s.isReady() {
			return err
		}
		if err := sleep.For(ctx, stallPause); err != nil {
			return err
		}
	}
}

// isReady reports whether the service is a node that follows a leader, and keeps up with it.
func (s *Streams) isReady() bool {
	status, _ := s.pulse.Status(s.service) // empty if the node hangs
	g, _ := status.Group(core.DefaultGroup)
	return status.Node != 0 && g.Leader != 0 && g.Unready == "" && g.Quarantined == nil
}

// isFinal reports whether an error ends a stream for another reason than a stall. As a cause of
// client.ErrUnavailable, core.ErrClosed is about one node, not about the service.
func isFinal(err error) bool {
	isClosed := errors.Is(err, core.ErrClosed) && !errors.Is(err, client.ErrUnavailable)
	return isRefusal(err) || isClosed || errors.Is(err, ErrReplyTooLarge) ||
		errors.Is(err, client.ErrReplyTooLarge) || errors.Is(err, core.ErrTooLarge) ||
		errors.Is(err, ErrWrongNode) || errors.Is(err, client.ErrRestored) ||
		errors.Is(err, core.ErrNoMachine)
}

// isOverBudget reports whether the Hold of ctx had no room for a reply.
func isOverBudget(ctx context.Context, err error) bool {
	h := holdOf(ctx)
	return h != nil && h.Budget != nil && errors.Is(err, h.Budget.Refusal())
}

// linearizable returns a query whose answer proves that the node is in touch with a leader, and has
// applied all that was acknowledged. The node that r names still answers it.
func linearizable(r core.Request) core.Request {
	r.Level, r.MaxStale, r.Local = core.Linearizable, 0, false
	return r
}
