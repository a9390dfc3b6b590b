package client

import (
	"net"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// recoveryTime is how long a transfer on a slow link counts as moving after its last sign. TCP
// delivers nothing while it repeats a lost packet, and the queue of such a link delays that.
const recoveryTime = 2 * time.Second

// progress records when a slow link has last moved bytes that exchanges may be queued behind. The
// time of an attempt counts from then. There are three signs:
//
//   - A large reply arrives slowly.
//   - The node says that requests arrive slowly.
//   - A reply has taken wire.SlowTime, as those of a queue of small requests do.
//
// Prompt replies are no sign, so that the client leaves a node that answers only some requests.
type progress struct {
	link  net.Conn
	moved atomic.Pointer[time.Time] // nil: never
}

// newReader returns the reader of the link's frames.
func (p *progress) newReader() *wire.Reader {
	frames := wire.NewReader(p.link, wire.MaxReplyBytes)
	frames.OnSlow(func() { p.record(recoveryTime) })
	return frames
}

// record records that the link moves now, and for some more time. That also extends a write that is
// under way. Only the reader of the link calls it.
func (p *progress) record(more time.Duration) {
	now := time.Now()
	if until, last := now.Add(more), p.moved.Load(); last == nil || until.After(*last) {
		p.moved.Store(&until)
	}
	_ = p.link.SetWriteDeadline(now.Add(writeTimeout))
}

// observe looks for signs in replies that have arrived together.
func (p *progress) observe(replies []wire.Reply) {
	for i := range replies {
		if replies[i].ID == wire.ReceivingID {
			p.record(recoveryTime)
		}
	}
}

// deadlineOf returns when an exchange expires unless the link moves again.
func (p *progress) deadlineOf(x *exchange) time.Time {
	moved := p.moved.Load()
	if moved == nil || x.begun.IsZero() || moved.Before(x.begun) {
		return x.deadline
	}
	if postponed := x.deadline.Add(moved.Sub(x.begun)); postponed.Before(x.limit) {
		return postponed
	}
	return x.limit
}

// wasQueued reports whether the reply to an exchange is a sign of progress. A query with AtLeast
// may have waited for the state instead, and a refusal for a leader.
func (x *exchange) wasQueued(r *wire.Reply, now time.Time) bool {
	isAnswer := r.Outcome == wire.OutcomeOK || r.Outcome == wire.OutcomeFailure
	return isAnswer && x.request.AtLeast == 0 && !x.begun.IsZero() &&
		now.Sub(x.begun) >= wire.SlowTime
}
