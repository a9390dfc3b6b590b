package client

import (
	"cmp"
	"context"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

// call is a request of Go. The first attempt needs no goroutine. If it does not lead to a result, a
// goroutine retries as Do does. Calls are reused.
type call struct {
	client   *Client
	ctx      context.Context
	task     task
	endpoint *endpoint
	first    exchange // the exchange of the first attempt
	done     func(Reply, error)

	isCounted bool // in Client.shares
}

func newCall() any { return new(call) }

// begin makes the first attempt, if there is a connection for it.
func (a *call) begin() bool {
	c := a.client
	if a.task.needsNumber() && !c.sessions.number(&a.task) {
		return false
	}
	endpoint, conn, err := c.pick(&a.task)
	if errors.Is(err, ErrRestored) { // reported once, by this call
		a.end(c.finish(a.ctx, &a.task, Reply{}, err))
		return true
	}
	if err != nil || conn == nil {
		return false
	}
	a.endpoint = endpoint
	until := c.until(&a.task)
	a.first.call = a
	a.first.assign(&a.task)
	return conn.start(&a.first, until) == nil
}

// answered handles the result of the first attempt.
func (a *call) answered(r *wire.Reply) {
	reply, final, err := a.client.handleReply(&a.task, a.endpoint, &a.first, r)
	if final {
		a.end(a.client.finish(a.ctx, &a.task, reply, err))
		return
	}
	a.task.fail(err)
	a.retry()
}

// retry makes further attempts, on a goroutine.
func (a *call) retry() {
	if !a.client.spawn(func() { a.end(a.client.retry(a.ctx, &a.task)) }) {
		a.end(a.client.finish(a.ctx, &a.task, Reply{}, core.ErrClosed))
	}
}

func (a *call) end(r Reply, err error) {
	c, done := a.client, a.done
	c.pending.Add(-1)
	if a.isCounted {
		c.shares.release(cmp.Or(a.task.owner, a.task.user))
	}
	*a = call{}
	c.calls.Put(a)
	done(r, err)
}
