package client

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
)

const (
	// maxSessions bounds the sessions of a group. A second one is opened when session.MaxWindow
	// commands have followed one that is not answered.
	maxSessions = 64
	// maxGroups bounds the groups and users with sessions.
	maxGroups = 4096
	// maxHeader bounds the bytes of a session.Header.
	maxHeader = 32
)

var errRenewed = errors.New("the session had expired")

// sessions has the sessions of a client.
type sessions struct {
	mu     sync.Mutex
	epoch  uint32 // see clusterChoice
	groups map[sessionKey]*groupSessions
}

// sessionKey says whose commands share sessions. Nodes let only one user use a session.
type sessionKey struct {
	group core.GroupID
	user  string // see task
}

func (t *task) sessionKey() sessionKey { return sessionKey{t.request.Group, t.user} }

// groupSessions has the sessions of one group.
type groupSessions struct {
	windows []*sequenceWindow
	opening chan struct{} // closed when the opening of a session ends; nil: none is opening
}

// sequenceWindow assigns the sequence numbers of a session's commands. sessions.mu guards it.
//
// Invariants: done ≤ last ≤ done+MaxWindow; command done+1 is not settled; settled has the bits of
// exactly those settled commands whose numbers are above done.
type sequenceWindow struct {
	epoch          uint32 // the session's history; in others the id may be another client's
	id, last, done uint64
	settled        [session.MaxWindow / 64]uint64
}

func bitOf(number uint64) (word int, bit uint64) {
	number %= session.MaxWindow
	return int(number / 64), 1 << (number % 64)
}

// settle records that no caller waits for a command any longer.
func (w *sequenceWindow) settle(number uint64) {
	word, bit := bitOf(number)
	w.settled[word] |= bit
	for w.done < w.last {
		word, bit = bitOf(w.done + 1)
		if w.settled[word]&bit == 0 {
			return
		}
		w.settled[word] &^= bit
		w.done++
	}
}

// number assigns a sequence number to a command. It reports whether there is a session with room.
func (s *sessions) number(t *task) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.groups[t.sessionKey()]
	if r == nil {
		return false
	}
	w := r.free()
	if w == nil {
		return false
	}
	w.last++
	t.window, t.number = w, w.last
	t.data = make([]byte, 0, maxHeader+len(t.request.Data))
	t.data, _ = session.Header{
		Op: session.OpCommand, Session: w.id, Sequence: w.last, Done: w.done,
	}.AppendBinary(t.data)
	t.data = append(t.data, t.request.Data...)
	return true
}

// free returns a session with room for another command, or nil.
func (r *groupSessions) free() *sequenceWindow {
	for _, w := range r.windows {
		if w.last-w.done < session.MaxWindow {
			return w
		}
	}
	return nil
}

// settle records that no caller waits for a command any longer.
func (s *sessions) settle(t *task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	t.window.settle(t.number)
	t.window = nil
}

// open decides who opens a session. It returns own if the caller has to; a channel to wait for if
// another caller does; and neither if there is a session with room by now. Errors: core.ErrBusy if
// there are too many sessions.
func (s *sessions) open(g sessionKey) (own *groupSessions, under <-chan struct{}, err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	r := s.groups[g]
	if r == nil {
		if len(s.groups) >= maxGroups { // first those of users who were refused
			maps.DeleteFunc(s.groups, func(_ sessionKey, r *groupSessions) bool {
				return len(r.windows) == 0 && r.opening == nil
			})
		}
		if len(s.groups) >= maxGroups {
			clear(s.groups) // their sessions are left to expire
		}
		r = &groupSessions{}
		s.groups[g] = r
	}
	switch {
	case r.free() != nil:
		return nil, nil, nil
	case r.opening != nil:
		return nil, r.opening, nil
	case len(r.windows) >= maxSessions:
		return nil, nil, core.ErrBusy
	}
	r.opening = make(chan struct{})
	return r, nil, nil
}

// opened adds a session that was opened; id is zero if that failed.
func (s *sessions) opened(r *groupSessions, id uint64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if id != 0 {
		r.windows = append(r.windows, &sequenceWindow{epoch: s.epoch, id: id})
	}
	close(r.opening)
	r.opening = nil
}

// renew removes all sessions, because they belong to an earlier history.
func (s *sessions) renew(epoch uint32) {
	s.mu.Lock()
	defer s.mu.Unlock()
	clear(s.groups)
	s.epoch = epoch
}

// drop removes the session of a command, which has expired.
func (s *sessions) drop(t *task) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if r := s.groups[t.sessionKey()]; r != nil {
		r.windows = slices.DeleteFunc(r.windows, func(w *sequenceWindow) bool { return w == t.window })
	}
	t.window = nil
}

// assignSequence assigns a sequence number to a command, and opens a session if none has room.
func (c *Client) assignSequence(ctx context.Context, t *task) error {
	for !c.sessions.number(t) {
		t.begun = time.Time{}
		own, under, err := c.sessions.open(t.sessionKey())
		switch {
		case err != nil:
			return err
		case under != nil:
			if err := wait(ctx, time.Until(t.deadline), under); err != nil {
				return fmt.Errorf("%w: wait for a session: %w", ErrUnavailable, err)
			}
			continue
		case own == nil:
			continue
		}
		id, err := c.openSession(ctx, t)
		c.sessions.opened(own, id)
		if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == core.CodeForbidden {
			t.op = wire.OpCommand // its refusal names the command
			return nil
		}
		if errors.Is(err, ErrUnavailable) || isOverQuota(err) {
			return err // the same reason holds for the command
		}
		if err != nil {
			return fmt.Errorf("open a session: %w", err)
		}
	}
	return nil
}

// openSession opens a session for a command, at the same endpoint. It retries; sessions that
// earlier attempts have opened are left to expire.
func (c *Client) openSession(ctx context.Context, t *task) (uint64, error) {
	data, _ := session.Header{Op: session.OpOpen}.AppendBinary(nil)
	opening := task{
		request: Request{
			Group: t.request.Group, Target: t.request.Target, Local: t.request.Local, Data: data,
			Credentials: t.request.Credentials,
		},
		op: wire.OpSession, deadline: t.deadline, opens: true, credentials: t.credentials,
		user: t.user, owner: t.owner, isOwnerUnknown: t.isOwnerUnknown, view: t.view,
		bearer: t.bearer,
	}
	reply, err := c.retry(ctx, &opening)
	if err != nil {
		t.isOutOfTime = opening.isOutOfTime
		return 0, err
	}
	return session.DecodeID(reply.Value)
}

// failed handles a failure reported by the machine, or an expired session. A command whose session
// has expired is retried once in another, unless an earlier attempt may have been carried out.
func (c *Client) failed(t *task, reply Reply, r *wire.Reply) (Reply, bool, error) {
	failure := &core.Failure{Code: r.Code, Message: r.Message}
	t.isRejected = r.Code == core.CodeUnauthenticated
	isUnlogged := reply.Index == 0 &&
		(r.Code == "bad_arguments" || r.Code == session.CodeKeysFull || r.Code == core.CodeDiskFull ||
			r.Code == core.CodeMemoryFull)
	if t.unknown != nil && isUnlogged {
		// The leader kept this attempt out of the log, but may have admitted an earlier one.
		return Reply{}, true, t.unknown
	}
	if t.unknown != nil && t.request.Kind == core.RequestKeyed &&
		(r.Code == core.CodeDiskFull || r.Code == core.CodeMemoryFull ||
			r.Code == session.CodeKeysFull) {
		return Reply{}, true, t.unknown // the key stays free, so an earlier attempt may still arrive
	}
	if r.Code == core.CodeUnauthenticated || r.Code == core.CodeForbidden && reply.Index == 0 {
		if t.unknown != nil { // an earlier attempt may have been allowed
			return Reply{}, true, t.unknown
		}
		reply.Value = r.Value // the public part of a status
	}
	if t.unknown != nil && session.IsForOtherClaims(failure) {
		return Reply{}, true, t.unknown // the issuer's claims may have changed since that attempt
	}
	if t.isForeignSession && t.unknown != nil && r.Code == session.CodeExpired {
		return Reply{}, true, t.unknown // or its client would repeat it in a new session
	}
	if t.window == nil || r.Code != session.CodeExpired {
		return reply, true, failure
	}
	c.sessions.drop(t)
	switch {
	case t.unknown != nil:
		return Reply{}, true, t.unknown
	case t.renewed:
		return reply, true, failure
	}
	t.renewed = true
	return Reply{}, false, errRenewed
}

// finish ends a task and returns its result. If an earlier attempt may have been carried out, only
// an answer of the machine is certain, as it holds for all attempts; other errors become unknown
// outcomes.
func (c *Client) finish(ctx context.Context, t *task, r Reply, err error) (Reply, error) {
	if t.window != nil {
		c.sessions.settle(t)
	}
	switch {
	case err == nil || isFailure(err):
		return r, err
	case errors.Is(err, core.ErrUnknownOutcome):
	case t.unknown != nil:
		r, err = Reply{}, t.unknownOutcome(err)
	case t.unanswered && errors.Is(err, ErrUnavailable):
		err = fmt.Errorf("%w (%w)", err, ErrNoAnswer)
	}
	return r, interrupted(err, t.end(ctx))
}

func isFailure(err error) bool {
	var failure *core.Failure // in a function of its own, because it escapes to the heap
	return errors.As(err, &failure)
}
