package redisapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/batch"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A blocked command has a ticket in the machine, which stores its reply in the entry that writes
// its key. The connection fetches that by a query. If the reply has taken something, the connection
// claims it before it sends it; the machine returns what nobody claims. So a client gets no reply
// twice, and one that has left takes nothing with it, whatever has become of its server.

// maxTicketedBytes is the size of the largest call that asks for a ticket. A larger one waits at
// the server, as in block.go.
const maxTicketedBytes = 64 << 10

// grantPrefix begins the result of a command that has got a ticket.
const grantPrefix = "\x81\xa6ticket"

// errDropped says that a ticket has ended without a reply, so that its command has to be repeated.
var errDropped = errors.New("redisapi: the machine has dropped the ticket")

// grant is the result of a command that has got a ticket.
type grant struct {
	epoch int64
	batch.Wait
}

// runBlocking answers a call that may block, on a machine that serves blocked clients.
func (c *conn) runBlocking(one *call) error {
	var deadline time.Time // zero: the command has not waited yet
	var dropped *ticket    // its last ticket
	var topic string       // the first of that
	for {
		t, o, index, err := c.attemptBlocking(one, one.isServed)
		if t != nil && o.Failure != nil && reserved.IsNoRoom(o.Failure.Code) ||
			reserved.IsNoRoom(codeOf(err)) { // a ticket takes room, and waiting at the server does not
			t, o, index, err = c.attemptBlocking(one, false)
		}
		if err != nil {
			c.giveUp(one, err)
			return err
		}
		g, isGranted := decodeGrant(one.Name, o.Value)
		switch {
		case isGranted && t != nil:
			if deadline.IsZero() {
				deadline = time.Now().Add(waitTime(g.MS))
			}
			t.granted(g.epoch)
			if c.hold(one, &g.Wait, index, t, deadline) != errDropped {
				return nil
			}
			dropped, topic = t, g.Topics[0]
		case o.Wait != nil:
			if !deadline.IsZero() {
				o.Wait.MS = max(time.Until(deadline).Milliseconds(), 1)
			}
			c.block(one, o.Wait, index)
			return nil
		case t != nil && o.Failure != nil && o.Failure.Code == "bad_arguments": // after a rollback
			if err := c.followRollback(one, o.Failure, dropped, topic); err != nil {
				return err
			}
		default:
			c.deliver(one, o.Result)
			return nil
		}
	}
}

// eventPage is the result of reserved.Events.
type eventPage struct {
	Events []struct {
		Index int64 `msgpack:"index"`
		Value any   `msgpack:"value"`
	} `msgpack:"events"`
	Next []int64 `msgpack:"next"` // the index and the number of the next event
}

// followRollback adapts a call that was refused to the script that runs now, or returns the refusal
// if that is the same. If the rollback could not return what it had served to a dropped ticket, it
// has emitted the name of that and the arguments that read it.
func (c *conn) followRollback(one *call, refusal error, dropped *ticket, topic string) error {
	m, err := c.describe()
	if err != nil {
		return err
	}
	f := m.functions[one.Name]
	if f == nil || f.installed == one.installed {
		return refusal
	}
	one.function = f
	if dropped == nil || !dropped.desk.takes {
		return nil
	}
	name := fmt.Sprint(dropped.desk.holder, ":", dropped.number)
	for at := []int64{int64(f.installed), 0}; len(at) == 2 && at[0] == int64(f.installed); {
		data, _ := value.FromAny(nil, []any{reserved.Events, topic, at[0], nil, at[1]}) // they are valid
		reply, err := c.session.query(data)
		if err != nil {
			return err
		}
		page, err := govalue.Decode[eventPage](reply.Result.Value)
		if err != nil {
			return err
		}
		for _, e := range page.Events {
			if call, _ := e.Value.([]any); len(call) > 1 && call[0] == name {
				call[0] = one.Name
				one.data, err = value.FromAny(nil, call)
				return err
			}
		}
		at = page.Next
		if len(page.Events) == 0 {
			break
		}
	}
	return nil
}

// attemptBlocking submits a call, with a ticket if it wants and can have one. The ticket is closed
// unless the outcome grants it.
func (c *conn) attemptBlocking(
	one *call, wantsTicket bool,
) (t *ticket, _ batch.Outcome, _ core.Index, _ error) {
	item := one.item(batch.Blocking)
	if wantsTicket && len(one.data) <= maxTicketedBytes {
		var spent []int64
		t, spent = c.openTicket(one.function)
		item.Data = t.desk.call(map[string]any{
			"args": anys(textsIn(one.data)[1:]), "number": t.number, leaveTicket: anys(spent),
		})
	}
	stop := c.watchCalls(one.isBlockingPop, one.mayTake)
	outcomes, index, err := c.submit(batch.Batch{Items: []batch.Item{item}}, 1)
	stop()
	switch {
	case t == nil:
	case errors.Is(err, core.ErrUnknownOutcome):
		t.leave(0)
	case err != nil || !bytes.HasPrefix(outcomes[0].Value, []byte(grantPrefix)):
		t.close()
	}
	if err != nil {
		return nil, batch.Outcome{}, 0, err
	}
	return t, outcomes[0], index, nil
}

// decodeGrant decodes the result of a command if that has got a ticket.
func decodeGrant(command string, result []byte) (g grant, ok bool) {
	rest, ok := bytes.CutPrefix(result, []byte(grantPrefix))
	if !ok {
		return g, false
	}
	r := value.NewReader(rest)
	next := func() value.Token {
		t, _ := r.Next() // results of the machine are valid
		return t
	}
	next() // the array
	g.epoch, g.MS = int64(next().Number), int64(next().Number)
	for range next().Len {
		g.Topics = append(g.Topics, string(next().Bytes))
	}
	if n := next().Len; n > 0 {
		g.Call = append(value.AppendString(value.AppendArray(nil, 1+n), command), rest[r.Pos():]...)
	}
	return g, true
}

// hold answers a command that has got a ticket, and ends the ticket. It writes no reply if it
// returns errDropped.
func (c *conn) hold(
	one *call, wait *batch.Wait, index core.Index, t *ticket, deadline time.Time,
) error {
	isAwaited := false
	err := c.whileBlocked(one, wait, index, t, func(w *waiter) error {
		isAwaited = true
		gone, stop := c.in.watch()
		defer stop()
		h := holding{conn: c, one: one, ticket: t, gone: gone}
		err := h.await(w, deadline)
		switch {
		case h.isEnded:
			t.close()
		case isClosed(gone) || c.server.draining.Err() != nil:
			// The client counts as blocked until the machine knows.
			t.leave(leaveTime)
		default:
			t.leave(0)
		}
		w.served <- h.isServed
		return err
	})
	if !isAwaited {
		t.leave(0)
	}
	return err
}

// holding is a connection whose command has a ticket.
type holding struct {
	*conn
	one     *call
	ticket  *ticket
	gone    <-chan struct{} // see input.watch
	isEnded bool            // the machine no longer has the ticket, or will not after a claim

	isServed bool // the reply of the machine was written
}

// await waits until the ticket is served or the wait ends, and writes the reply.
func (h *holding) await(w *waiter, deadline time.Time) error {
	var reason error // why the wait has ended; nil: the time is up
	select {
	case index := <-h.ticket.ready:
		if err := h.collect(index); err != errDropped || h.waiter.Swap(nil) != nil {
			return err
		}
		return h.endWithout(<-w.unblock)
	case <-time.After(time.Until(deadline)):
	case reason = <-w.unblock:
	case <-h.gone:
		return errStranded
	case <-h.server.draining.Done():
		return errStranded
	}
	if reason == errStranded {
		return reason
	}
	v, ok := h.awaitVerdict(h.ticket.ask(stopTicket))
	if !ok || v.err != nil {
		return h.failure(context.DeadlineExceeded)
	}
	h.isEnded = !v.hasReply
	if v.hasReply {
		if err := h.collect(v.index); err != errDropped {
			return err
		}
	}
	return h.endWithout(reason)
}

// endWithout ends a command that has no reply: with a reason, or else as when the time is up.
func (h *holding) endWithout(reason error) error {
	if reason == nil {
		h.w.begin(true)
		h.w.nullArray()
		h.w.end()
	}
	return reason
}

// failure returns the error for a request that has failed, perhaps because the client has left.
func (h *holding) failure(err error) error {
	if isClosed(h.gone) {
		return errStranded
	}
	return err
}

// collect writes the reply that the ticket has at an index.
func (h *holding) collect(index core.Index) error {
	if index == 0 {
		return errDropped
	}
	result, err := h.fetch(index)
	if err != nil || isClosed(h.gone) {
		return h.failure(err)
	}
	if h.ticket.desk.takes {
		claim := h.ticket.ask(claimTicket)
		v, ok := h.awaitVerdict(claim)
		h.isEnded = true
		if !ok {
			if h.one.isBlockingPop {
				h.startPutBack(h.one, result, claim)
			}
			return h.failure(core.ErrUnknownOutcome)
		}
		if !v.hasReply {
			return cmp.Or(v.err, errDropped)
		}
	}
	h.hasLeft = isClosed(h.gone) && h.isHangUp()
	h.deliver(h.one, core.Result{Value: result})
	h.isServed = true
	return nil
}

// fetch returns the reply that the ticket has at an index.
func (h *holding) fetch(index core.Index) ([]byte, error) {
	h.stopAt(h.gone)
	defer h.stopAt(nil)
	query := h.ticket.desk.poll(map[string]any{"fetch": h.ticket.number})
	reply, err := h.session.queryAt(query, index)
	if err != nil && codeOf(err) == "" {
		return nil, err
	}
	r := value.NewReader(reply.Result.Value)
	if _, isResult := r.Array(); isResult {
		if result, _ := r.Next(); result.Kind == value.String {
			return result.Bytes, nil
		}
	}
	return nil, errDropped
}

// awaitVerdict waits for the answer to an errand, until the client has left or the time for a
// command is up.
func (h *holding) awaitVerdict(done <-chan verdict) (v verdict, ok bool) {
	timeout := time.After(h.server.config.Timeout)
	for gone := h.gone; ; gone = nil {
		select {
		case v = <-done:
			return v, true
		case <-gone:
			if h.isHangUp() {
				return v, false
			}
		case <-timeout:
			return v, false
		case <-h.server.ctx.Done():
			return v, false
		}
	}
}
