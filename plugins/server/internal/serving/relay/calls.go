package relay

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// statusAge is how long the status of a group is kept.
const statusAge = 100 * time.Millisecond

// Call passes data to Config.Answer of a node, which may be this one, at most once. An error of
// Answer keeps its text, and matches the same errors of package core; a *core.Failure stays one. If
// the call may have arrived and has no answer, the error matches core.ErrUnknownOutcome.
func (r *Relay) Call(ctx context.Context, to core.NodeID, kind uint8, data []byte) ([]byte, error) {
	c := &call{op: opCall, target: to, Request: core.Request{Kind: core.RequestKind(kind), Data: data}}
	switch to {
	case 0:
		return nil, errors.New("node 0 is not a member")
	case r.config.Node:
		return valueOf(r.work(ctx, to, c.op, &c.Request))
	}
	return valueOf(r.await(ctx, c))
}

func valueOf(reply core.Reply) ([]byte, error) {
	if reply.Err == nil && reply.Result.Failure != nil {
		return nil, reply.Result.Failure
	}
	return reply.Result.Value, reply.Err
}

// waiter is the core.Leaver of await.
type waiter struct {
	ctx   context.Context
	reply chan core.Reply
}

func (w waiter) Replied(_ uint64, reply core.Reply) { w.reply <- reply }
func (w waiter) HasLeft(uint64) bool                { return w.ctx.Err() != nil }

// await makes a call and waits for its reply until ctx ends.
func (r *Relay) await(ctx context.Context, c *call) core.Reply {
	if err := ctx.Err(); err != nil {
		return core.Reply{Err: err}
	}
	w, isReading := waiter{ctx, make(chan core.Reply, 1)}, c.isReading()
	if end, ok := ctx.Deadline(); ok {
		c.Deadline = end.UnixNano()
	}
	c.Caller = w
	r.begin(c)
	select {
	case reply := <-w.reply:
		return reply
	case <-ctx.Done():
	}
	if isReading {
		return core.Reply{Err: ctx.Err()}
	}
	return core.Reply{Err: fmt.Errorf("%w: %w", core.ErrUnknownOutcome, ctx.Err())}
}

// statuses holds the newest inquiry for each group.
type statuses struct {
	mu     sync.Mutex
	newest map[core.GroupID]*inquiry
}

// inquiry is a call for a status, shared by all concurrent callers.
type inquiry struct {
	done  chan struct{} // closed when the other fields are set
	reply core.Reply
	ended time.Time
}

// Replied implements core.Caller.
func (q *inquiry) Replied(_ uint64, reply core.Reply) {
	q.reply, q.ended = reply, time.Now()
	close(q.done)
}

func (q *inquiry) isOld() bool {
	select {
	case <-q.done:
		return time.Since(q.ended) >= statusAge
	default:
		return false
	}
}

// join returns the inquiry for a group, and whether the caller must start it.
func (s *statuses) join(g core.GroupID) (q *inquiry, isNew bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if q = s.newest[g]; q != nil && !q.isOld() {
		return q, false
	}
	if s.newest == nil {
		s.newest = map[core.GroupID]*inquiry{}
	}
	s.newest[g] = &inquiry{done: make(chan struct{})}
	return s.newest[g], true
}

func (s *statuses) forgetOld() {
	s.mu.Lock()
	defer s.mu.Unlock()
	for g, q := range s.newest {
		if q.isOld() {
			delete(s.newest, g)
		}
	}
}

// Status returns the status of a node with a replica of a group, of the leader if that answers. It
// lists only that group, with the Role "relay" and with Replica set. It may be 100 ms old, and the
// caller owns it. Status waits until ctx ends, and at most for Config.Silence.
func (r *Relay) Status(ctx context.Context, g core.GroupID) (s core.NodeStatus, err error) {
	q, isNew := r.statuses.join(g)
	if isNew {
		r.begin(&call{op: opStatus, Request: core.Request{
			Group: g, Caller: q, Deadline: time.Now().Add(2 * r.config.Silence).UnixNano(),
		}})
	}
	ctx, cancel := context.WithTimeout(ctx, r.config.Silence)
	defer cancel()
	select {
	case <-q.done:
	case <-ctx.Done():
		return s, fmt.Errorf("no replica has answered: %w", ctx.Err())
	}
	value, err := valueOf(q.reply)
	if err == nil {
		err = json.Unmarshal(value, &s)
	}
	return s, err
}

// localStatus answers a call of Status.
func (r *Relay) localStatus(id core.GroupID) core.Reply {
	local := r.config.Local(id)
	if local == nil {
		return core.Reply{Err: core.ErrNoGroup}
	}
	s := local.Status()
	g, ok := s.Group(id)
	if !ok || g.Role == "removed" {
		return core.Reply{Err: core.ErrNoGroup}
	}
	g.Role, g.Replica = "relay", r.config.Node
	s.Groups = []core.GroupStatus{g}
	value, err := json.Marshal(s)
	return core.Reply{Result: core.Result{Value: value}, Leader: g.Leader, Err: err}
}
