package redisapi

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// attemptTime is the least time that must be left for a request to be repeated.
const attemptTime = 128 * time.Millisecond

// clientSession submits the requests of a connection, one at a time. Its commands are carried out
// once however often they are repeated; see core/session.
type clientSession struct {
	server      *Server
	credentials *core.Credentials
	id          uint64 // zero: none is open
	sequence    uint64
	sender      api.Sender
	left        <-chan struct{} // closed when the client disconnects; nil: ignore disconnects
	timeout     time.Duration   // zero: Config.Timeout
	lacksStatus bool            // the user was refused a query that needs the right to read the status
	atLeast     core.Index      // see queryAt
	mayNotServe bool            // the user may not call serveCommand
	isCutOff    bool            // a request has got api.ErrCutOff
}

// unheard is the core.Caller of a request whose reply does not matter.
type unheard struct{}

// Replied implements core.Caller.
func (unheard) Replied(uint64, core.Reply) {}

// query runs a linearizable query. A refusal of the machine is returned as a *core.Failure.
func (s *clientSession) query(data []byte) (core.Reply, error) {
	reply, _, err := s.repeat(core.RequestQuery, data)
	return reply, notCarriedOut(err)
}

// queryAt is query on any state that includes an entry.
func (s *clientSession) queryAt(data []byte, index core.Index) (core.Reply, error) {
	s.atLeast = index
	defer func() { s.atLeast = 0 }()
	return s.query(data)
}

// command carries out a command. It does not keep data.
func (s *clientSession) command(data []byte) (core.Reply, error) {
	reply, err := s.attempt(data)
	if codeOf(err) == session.CodeExpired { // even a new one, if access control was just turned on
		return s.attempt(data)
	}
	return reply, err
}

// attempt sends a command in the session, which it opens if there is none.
func (s *clientSession) attempt(data []byte) (core.Reply, error) {
	if s.id == 0 && !isClosed(s.left) {
		switch err := s.open(); {
		case codeOf(err) == core.CodeForbidden: // the refusal of the command itself names it
			return s.send(core.RequestCommand, bytes.Clone(data), api.Retry{})
		case err != nil:
			return core.Reply{}, err
		}
	}
	if isClosed(s.left) {
		return core.Reply{}, errHungUp
	}
	s.sequence++
	h := session.Header{
		Op: session.OpCommand, Session: s.id, Sequence: s.sequence, Done: s.sequence - 1,
	}
	reply, wasUnknown, err := s.repeat(core.RequestSession, withHeader(h, data))
	if err == nil {
		return reply, nil
	}
	code := codeOf(err)
	if code == session.CodeExpired {
		s.id = 0
	}
	if wasUnknown && (reply.Index == 0 || code == "" || s.id == 0 || core.IsDenied(err)) {
		return reply, core.ErrUnknownOutcome
	}
	return reply, err
}

func withHeader(h session.Header, data []byte) []byte {
	head, _ := h.AppendBinary(make([]byte, 0, 16+len(data))) // only a key can be invalid
	return append(head, data...)
}

func (s *clientSession) open() error {
	reply, _, err := s.repeat(core.RequestSession, withHeader(session.Header{Op: session.OpOpen}, nil))
	if err != nil {
		return notCarriedOut(err)
	}
	s.id, err = session.DecodeID(reply.Result.Value)
	s.sequence = 0
	return err
}

// close ends the session without waiting. If that fails, the session expires.
func (s *clientSession) close() {
	if s.id != 0 && s.server.draining.Err() == nil {
		s.server.service.Submit([]core.Request{{
			Group: core.DefaultGroup, Kind: core.RequestSession, Credentials: s.credentials,
			Data:   withHeader(session.Header{Op: session.OpClose, Session: s.id}, nil),
			Caller: unheard{},
		}})
	}
	s.id = 0
}

// notCarriedOut converts the error of a request that had no command of the client in it.
func notCarriedOut(err error) error {
	if errors.Is(err, core.ErrUnknownOutcome) {
		return context.DeadlineExceeded
	}
	return err
}

// repeat submits a request until it is answered or the time is up. wasUnknown says that an attempt
// may have been carried out.
func (s *clientSession) repeat(
	kind core.RequestKind, data []byte,
) (reply core.Reply, wasUnknown bool, err error) {
	reply, err = s.send(kind, data,
		api.Retry{NoLeader: true, Busy: true, Unknown: true, Reserve: attemptTime})
	return reply, s.sender.WasUnknown(), err
}

// send submits a request of the connection within its timeout.
func (s *clientSession) send(
	kind core.RequestKind, data []byte, retry api.Retry,
) (core.Reply, error) {
	retry.Timeout, retry.Closed = cmp.Or(s.timeout, s.server.config.Timeout), s.left
	// A longer timeout is meant to outlast an outage: job queues lose a job if a command fails.
	retry.CutOff = retry.Timeout > defaultTimeout
	r := core.Request{
		Group: core.DefaultGroup, Kind: kind, Level: core.Linearizable, Data: data,
		Credentials: s.credentials,
	}
	if s.atLeast != 0 {
		r.Level, r.AtLeast = core.Stale, s.atLeast
	}
	reply, err := s.sender.Do(s.server.ctx, s.server.batched, r, retry)
	s.isCutOff = s.isCutOff || errors.Is(err, api.ErrCutOff)
	if err == core.ErrClosed && isClosed(s.left) {
		err = errHungUp
	}
	return reply, err
}
