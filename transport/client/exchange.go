package client

import (
	"time"

	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// exchange is one request on one connection, and its result. It is settled exactly once: by a
// reply, an error of the connection, its deadline, or cancel. Then finish runs.
//
// Invariants:
//  1. request.ID is zero until the exchange is in flight, and again if it is settled and the
//     server is known not to have carried it out.
//  2. Before start and after finish its creator owns it; in between conn.mu guards it.
type exchange struct {
	request  wire.Request
	conn     *conn
	begun    time.Time // zero: the deadline is fixed
	deadline time.Time
	limit    time.Time // how far the progress of the link may postpone the deadline
	settled  bool
	err      error // why there is no reply

	user string // see task.sharer
	view *view  // see task.view
	lane *lane  // nil: it does not count in one

	call  *call         // finish calls it, if it is not nil
	reply *wire.Reply   // set by finish if call is nil
	done  chan struct{} // finish sends to it if call is nil
}

func newExchange() any {
	return &exchange{reply: new(wire.Reply), done: make(chan struct{}, 1)}
}

// sent reports whether the server may have seen the request.
func (x *exchange) sent() bool { return x.request.ID != 0 }

// finish passes the result on. If r is nil, x.err says why there is no reply. The caller may reuse
// r afterwards.
func (x *exchange) finish(r *wire.Reply) {
	if x.call != nil {
		x.call.answered(r)
		return
	}
	if r != nil {
		*x.reply = *r
	}
	x.done <- struct{}{}
}

// assign makes the exchange the latest attempt of a task.
func (x *exchange) assign(t *task) {
	x.request, x.user, x.view = t.wire(), t.sharer(), t.view
	x.begun, x.limit = t.asked, t.deadline
}

// release returns an exchange to the pool.
func (c *Client) release(x *exchange) {
	x.reply.Value = nil
	*x = exchange{reply: x.reply, done: x.done}
	c.exchanges.Put(x)
}
