package relay

import (
	"context"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// maxSessions bounds the sessions of one node. It uses one, but a late hello opens another.
	maxSessions = 4
	// maxWorking bounds the calls that are served by goroutines.
	maxWorking = 4096
	// maxQueuedBytes bounds the results that wait to be sent, apart from those of up to smallBytes.
	maxQueuedBytes, smallBytes = 128 << 20, 1 << 10
)

// inbound is a session in which this node serves.
type inbound struct {
	channel
	nonce uint64 // of its hello
	tasks map[uint64]*task
}

// task is a call of another node, and the core.Leaver of its request.
type task struct {
	relay     *Relay
	session   *inbound
	token     uint64
	group     core.GroupID
	size      int
	isReading bool
	cancel    context.CancelFunc // ends its goroutine; nil: it has none
	hasLeft   atomic.Bool
	reply     core.Reply
}

// Replied implements core.Caller.
func (t *task) Replied(_ uint64, reply core.Reply) {
	r := t.relay
	r.mu.Lock()
	defer r.mu.Unlock()
	if !r.isClosed {
		t.reply, r.mail.answered = reply, append(r.mail.answered, t)
		r.signal()
	}
}

// HasLeft implements core.Leaver.
func (t *task) HasLeft(uint64) bool { return t.hasLeft.Load() }

func (t *task) abandon() {
	t.hasLeft.Store(true)
	if t.cancel != nil {
		t.cancel()
	}
}

// receiveAsServer handles a core.MsgRelay.
func (r *Relay) receiveAsServer(m *core.Message) {
	addr, isMember := r.config.Address(m.From)
	switch s := r.inbound[m.Token]; {
	case !isMember:
	case m.Data[0] == typeHello:
		s = r.accept(m.From, addr, m.Round)
		s.greet(typeWelcome, s.nonce)
	case s == nil || s.envelope.To != m.From:
		r.transport.Send(addr, []core.Message{{
			Kind: core.MsgRelayReply, Group: core.DefaultGroup, From: r.config.Node, To: m.From,
			Token: m.Token, Data: []byte{typeUnknown},
		}})
	default:
		if err := s.receive(m, func(frame []byte) error { return r.serve(s, frame) }); err != nil {
			r.config.Log.Warn("a relayed request is malformed", "peer", m.From, "err", err)
			r.drop(s)
		}
	}
}

// accept returns the session of a hello. A new one has a number that no other has had, and may
// replace the one that the node has used least recently.
func (r *Relay) accept(from core.NodeID, addr core.Addr, nonce uint64) *inbound {
	var oldest *inbound
	count := 0
	for _, s := range r.inbound {
		switch {
		case s.envelope.To != from:
			continue
		case s.nonce == nonce:
			return s
		case oldest == nil || s.silent > oldest.silent:
			oldest = s
		}
		count++
	}
	if count >= maxSessions {
		r.drop(oldest)
	}
	s := &inbound{
		channel: newChannel(core.MsgRelayReply, r.config.Node, from, addr,
			maxRequestBytes+maxHeadBytes),
		nonce: nonce, tasks: map[uint64]*task{},
	}
	r.lastSession++
	s.envelope.Token, r.inbound[r.lastSession] = r.lastSession, s
	return s
}

// drop ends a session. The other node learns of it with its next message.
func (r *Relay) drop(s *inbound) {
	delete(r.inbound, s.envelope.Token)
	for _, t := range s.tasks {
		t.abandon()
	}
	s.channel = channel{} // its tasks may keep s for a long time
}

// tickInbound ends a session that the other node must have abandoned.
func (r *Relay) tickInbound(s *inbound) {
	s.tick()
	if s.stalled >= 2*r.patience || s.silent >= 2*max(idleTicks, r.patience) {
		r.drop(s)
	}
}

// serve begins the call in a frame.
func (r *Relay) serve(s *inbound, frame []byte) error {
	o, q, err := decodeCall(frame)
	if err != nil {
		return err
	}
	if o == opCancel {
		if t := s.tasks[q.Token]; t != nil {
			t.abandon()
		}
		return nil
	}
	if len(s.lanes[laneOrdered]) > 2*maxCalls {
		return errors.New("the peer does not read the replies to the requests that it forwards")
	}
	if o != opRequest && r.working >= maxWorking || !r.serving.add(q.Group, len(frame)) {
		s.put(laneOrdered, encodeReply(q.Token, &core.Reply{Err: core.ErrBusy}))
		return nil
	}
	t := &task{relay: r, session: s, token: q.Token, group: q.Group, size: len(frame)}
	t.isReading = (&call{op: o, Request: q}).isReading()
	s.tasks[t.token], q.Caller = t, t
	if o == opRequest {
		r.batches[q.Group] = append(r.batches[q.Group], q)
	} else {
		r.spawn(t, o, q)
	}
	return nil
}

// submitBatches passes the requests that have arrived together to their replicas.
func (r *Relay) submitBatches() {
	for g, requests := range r.batches {
		if local := r.config.Local(g); local != nil {
			local.Submit(requests)
			continue
		}
		for i := range requests {
			requests[i].Caller.Replied(requests[i].Token, core.Reply{Err: core.ErrNoGroup})
		}
	}
	clear(r.batches)
}

// spawn serves a call that may block.
func (r *Relay) spawn(t *task, o op, q core.Request) {
	var ctx context.Context
	if q.Deadline != 0 {
		ctx, t.cancel = context.WithDeadline(r.ctx, time.Unix(0, q.Deadline))
	} else {
		ctx, t.cancel = context.WithCancel(r.ctx)
	}
	from := t.session.envelope.To
	r.working++
	r.running.Go(func() { t.Replied(0, r.work(ctx, from, o, &q)) }) // ends with ctx at the latest
}

// work answers a call other than a request.
func (r *Relay) work(ctx context.Context, from core.NodeID, o op, q *core.Request) core.Reply {
	var reply core.Reply
	switch {
	case o == opStatus:
		return r.localStatus(q.Group)
	case o == opHolding:
		reply.Result.Value, reply.Err = r.report(q.Data)
	case o == opDetour:
		return r.passOn(ctx, q.Data)
	case o == opCall && r.config.Answer != nil:
		reply.Result.Value, reply.Err = r.config.Answer(ctx, from, uint8(q.Kind), q.Data)
	default:
		reply.Err = fmt.Errorf("node %d does not know this call", r.config.Node)
	}
	if f, ok := errors.AsType[*core.Failure](reply.Err); ok {
		return core.Reply{Result: core.Result{Failure: f}}
	}
	return reply
}

// reply queues the reply of a task.
func (r *Relay) reply(t *task) {
	s := t.session
	delete(s.tasks, t.token)
	r.serving.remove(t.group, t.size)
	if t.cancel != nil {
		t.cancel()
		r.working--
	}
	if t.hasLeft.Load() {
		return
	}
	f := encodeReply(t.token, &t.reply)
	if err := r.refusal(len(f.body), t.isReading); err != nil {
		f = encodeReply(t.token, &core.Reply{Index: t.reply.Index, Leader: t.reply.Leader, Err: err})
	}
	if f.left() > maxPieceBytes {
		s.put(laneBulk, f)
	} else {
		s.put(laneOrdered, f)
	}
}

// refusal returns why a result of n bytes cannot be sent, or nil.
func (r *Relay) refusal(n int, isReading bool) error {
	if n <= smallBytes {
		return nil
	}
	queued := n
	for _, s := range r.inbound {
		queued += s.queuedBytes
	}
	switch {
	case n > maxResultBytes:
		return fmt.Errorf("%w: %d bytes, at most %d", api.ErrReplyTooLarge, n, maxResultBytes)
	case queued <= maxQueuedBytes:
		return nil
	case isReading:
		return core.ErrBusy
	}
	return fmt.Errorf("%w: node %d has dropped the result, because too many replies wait to be sent",
		core.ErrUnknownOutcome, r.config.Node)
}
