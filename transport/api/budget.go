package api

import (
	"context"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// ErrSlow is the core.ErrBusy for a request that has arrived too slowly: see SlowTime.
var ErrSlow = fmt.Errorf("%w: memory is short, and less than 64 KiB of the request arrived in %v",
	core.ErrBusy, SlowTime)

type holdKey struct{}

// WithHold returns a context with which Do counts a reply in h, from the moment that the service
// gives it; see Sender.Hold. Streams count what they keep for a client in the budget of h.
func WithHold(ctx context.Context, h *core.Hold) context.Context {
	return context.WithValue(ctx, holdKey{}, h)
}

// holdOf returns the Hold of a context, or nil.
func holdOf(ctx context.Context) *core.Hold {
	h, _ := ctx.Value(holdKey{}).(*core.Hold)
	return h
}

// withOwnHold returns a context with a new Hold in the budget of the Hold of from, if there is one.
func withOwnHold(ctx, from context.Context) (context.Context, *core.Hold) {
	own := new(core.Hold)
	if h := holdOf(from); h != nil {
		*own = h.Sibling()
	}
	return WithHold(ctx, own), own
}

// TakeReply counts n bytes for a reply of the given size, before they are allocated. Without room,
// the reply to a request that changes nothing is refused with core.ErrBusy. Another request has
// been carried out and must not be repeated, so its reply is refused last, with ErrReplyTooLarge.
func TakeReply(h *core.Hold, kind core.RequestKind, n, size int) error {
	if kind.IsHarmless() {
		return h.Take(n, size)
	}
	if h.Overdraw(n, size) != nil {
		return exceeded(ErrReplyTooLarge, h.Budget)
	}
	return nil
}

func exceeded(err error, b *core.Budget) error {
	return fmt.Errorf("%w: the requests and unread replies of all clients would hold more than %d "+
		"bytes", err, b.Limit())
}

// countedAnswer is an answer for a Sender with a Hold. It counts a reply when the service gives it,
// because the replies to all clients may be given before any of their goroutines runs.
type countedAnswer struct {
	watchedAnswer
	budget *core.Budget
	kind   core.RequestKind

	reply   core.Hold // belongs to the Sender once that has received the reply
	request int       // bytes that are counted for a request which the Sender has abandoned
}

// Replied implements core.Caller.
func (a *countedAnswer) Replied(_ uint64, r core.Reply) {
	n := len(r.Result.Value)
	if err := TakeReply(&a.reply, a.kind, n, n); err != nil {
		r.Result, r.Err = core.Result{}, err
	}
	if !a.put(r) {
		<-a.answer // the mark of the Sender, which has set request before
		a.reply.Release()
		a.budget.Add(-a.request)
	}
}
