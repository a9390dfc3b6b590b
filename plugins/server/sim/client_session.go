package sim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// maxTries limits the retries of a command of a session.
const maxTries = 100

// InSession adds a command to the client's session. Without a session it returns an operation that
// opens one. It leaves queries and commands with a key as they are.
func (c *Client) InSession(op *Operation) *Operation {
	switch {
	case op.Query, op.Key != "":
		return op
	case c.session == 0:
		return &Operation{Name: "@open", Open: true, Data: []byte{byte(session.OpOpen), 0, 0, 0}}
	}
	c.sequence++
	op.Session, op.Sequence = c.session, c.sequence
	return op
}

// updateSession updates the session after an operation. An unknown outcome ends the session,
// because its sequence number may have been used.
func (c *Client) updateSession(op *Operation) {
	switch {
	case op.Open && op.Fate == Acked:
		id, err := session.DecodeID(op.Reply.Result.Value)
		if err != nil {
			c.w.Fail("session", "open: %v", err)
		}
		c.session, c.sequence = id, 0
	case op.Session != 0 && op.Fate != Acked:
		c.session = 0
	}
}

// request returns the request for a host.
func (o *Operation) request(caller core.Caller) (core.Request, error) {
	q := core.Request{Group: core.DefaultGroup, Kind: core.RequestCommand, Data: o.Data,
		Token: o.ID, Caller: caller}
	switch {
	case o.Query:
		q.Kind, q.Level = core.RequestQuery, o.Level
		q.AtLeast, q.MaxStale = o.AtLeast, int64(o.MaxStale)
	case o.Open:
		q.Kind = core.RequestSession
	case o.Session != 0:
		h := session.Header{
			Op: session.OpCommand, Session: o.Session, Sequence: o.Sequence, Done: o.Sequence - 1,
		}
		data, _ := h.AppendBinary(nil) // the error is always nil
		q.Kind, q.Data = core.RequestSession, append(data, o.Data...)
	case o.Key != "":
		data, err := core.CommandKey{Key: o.Key}.AppendBinary(nil)
		q.Kind, q.Data = core.RequestKeyed, append(data, o.Data...)
		return q, err
	}
	return q, nil
}

// retry sends a command with a session or a key again, to a random host, and reports whether it
// does. The command is executed once.
func (w *World) retry(op *Operation, delay core.Instant) bool {
	if op.Session == 0 && op.Key == "" || op.tries >= maxTries {
		return false
	}
	op.tries++
	w.After(delay, func() {
		if op.Fate == Pending {
			op.Host = core.NodeID(1 + w.workload.IntN(len(w.Hosts)))
			w.send(op)
		}
	})
	return true
}

// expired reports whether the answer is only that the session has expired.
func expired(r *core.Reply) bool {
	f := r.Result.Failure
	return r.Err == nil && f != nil && f.Code == session.CodeExpired
}
