package redisapi

import (
	"bytes"
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// The pause before a request is repeated doubles from the first to the last.
const (
	firstPause = 4 * time.Millisecond
	lastPause  = 128 * time.Millisecond
)

// clientSession submits the requests of a connection, one at a time. Its commands are carried out
// once however often they are repeated; see core/session.
type clientSession struct {
	server      *Server
	credentials *core.Credentials
	id          uint64 // zero: none is open
	sequence    uint64

	request [1]core.Request
	answer  answer
	timer   *time.Timer
}

// answer is the core.Caller of one request at a time.
type answer chan core.Reply

// Replied implements core.Caller.
func (a answer) Replied(_ uint64, r core.Reply) { a <- r }

// query runs a linearizable query. A refusal of the machine is returned as a *core.Failure.
func (s *clientSession) query(data []byte) (core.Reply, error) {
	reply, _, err := s.repeat(core.RequestQuery, data)
	return reply, notCarriedOut(err)
}

// command carries out a command. It does not keep data.
func (s *clientSession) command(data []byte) (core.Reply, error) {
	isNew := s.id == 0
	if isNew {
		switch err := s.open(); {
		case codeOf(err) == core.CodeForbidden: // the refusal of the command itself names it
			return s.ask(core.RequestCommand, bytes.Clone(data), time.Now().Add(s.server.config.Timeout))
		case err != nil:
			return core.Reply{}, err
		}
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
	switch {
	case wasUnknown && (reply.Index == 0 || code == "" || s.id == 0 || core.IsDenied(err)):
		return reply, core.ErrUnknownOutcome
	case s.id == 0 && !isNew:
		return s.command(data)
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
			Caller: make(answer, 1),
		}})
	}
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
	end := time.Now().Add(s.server.config.Timeout)
	for pause := firstPause; ; pause = min(2*pause, lastPause) {
		if reply, err = s.ask(kind, data, end); err == nil {
			return reply, wasUnknown, nil
		}
		isUnknown := errors.Is(err, core.ErrUnknownOutcome)
		wasUnknown = wasUnknown || isUnknown
		mayPass := isUnknown || errors.Is(err, core.ErrNotLeader) || errors.Is(err, core.ErrBusy)
		if !mayPass || time.Until(end) < pause+lastPause {
			return reply, wasUnknown, err
		}
		select {
		case <-time.After(pause):
		case <-s.server.ctx.Done():
			return reply, wasUnknown, err
		}
		if time.Until(end) <= 0 { // the pause has ended late
			return reply, wasUnknown, err
		}
	}
}

// ask submits a request once. Unlike api.Do, it allocates nothing.
func (s *clientSession) ask(kind core.RequestKind, data []byte, end time.Time) (core.Reply, error) {
	if s.answer == nil {
		s.answer, s.timer = make(answer, 1), time.NewTimer(0)
	}
	s.timer.Reset(time.Until(end))
	s.request[0] = core.Request{
		Group: core.DefaultGroup, Kind: kind, Level: core.Linearizable, Data: data, Caller: s.answer,
		Deadline: end.UnixNano(), Credentials: s.credentials,
	}
	s.server.service.Submit(s.request[:])
	s.request[0].Data = nil
	select {
	case reply := <-s.answer:
		if reply.Err == nil && reply.Result.Failure != nil {
			return reply, reply.Result.Failure
		}
		return reply, reply.Err
	case <-s.timer.C:
	case <-s.server.ctx.Done():
	}
	s.answer = nil // the reply may still come
	return core.Reply{}, core.ErrUnknownOutcome
}
