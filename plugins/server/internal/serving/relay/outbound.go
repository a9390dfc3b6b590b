package relay

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// idleTicks is how long the asking node keeps a session that it does not use. The serving node
// keeps it twice as long.
const idleTicks = 200

// call is a request of this node that is in flight.
type call struct {
	core.Request
	op    op
	frame *frame // of the current attempt

	target   core.NodeID   // the only node to ask; zero: a replica of the group
	tried    []core.NodeID // the replicas that were asked
	first    core.NodeID   // the replica that the route preferred at the beginning
	fallback *core.Reply   // the answer, unless another replica has a better one
}

func (c *call) size() int { return len(c.Data) + len(c.User) + len(c.Claims) }

// isReading reports whether the call changes nothing that matters, so that it can be repeated.
func (c *call) isReading() bool {
	if c.op != opRequest {
		return c.op != opCall
	}
	return c.Kind.IsHarmless()
}

// outbound is a session in which this node asks.
type outbound struct {
	channel
	nonce uint64 // of its hello
	calls map[uint64]*call
	idle  int // ticks without calls
}

func (s *outbound) node() core.NodeID { return s.envelope.To }

// session returns the session with a node, which it opens if needed; nil if the node is not a
// member.
func (r *Relay) session(to core.NodeID) *outbound {
	if s := r.outbound[to]; s != nil {
		return s
	}
	addr, ok := r.config.Address(to)
	if !ok {
		return nil
	}
	s := &outbound{
		channel: newChannel(core.MsgRelay, r.config.Node, to, addr, maxResultBytes+maxHeadBytes),
		nonce:   rand.Uint64(), calls: map[uint64]*call{},
	}
	s.greet(typeHello, s.nonce)
	r.outbound[to] = s
	return s
}

// send makes an attempt with a request, which is that of the call or derived from it.
func (r *Relay) send(s *outbound, c *call, q *core.Request) {
	r.lastToken++
	c.frame = encodeCall(r.lastToken, c.op, q)
	s.calls[r.lastToken], s.idle = c, 0
	s.put(laneOrdered, c.frame)
}

// receiveAsClient handles a core.MsgRelayReply.
func (r *Relay) receiveAsClient(m *core.Message) {
	s := r.outbound[m.From]
	switch kind := m.Data[0]; {
	case s == nil:
	case kind == typeWelcome:
		if s.envelope.Token == 0 && m.Round == s.nonce {
			s.envelope.Token, s.silent = m.Token, 0
			delete(r.suspects, m.From)
		}
	case m.Token == 0 || m.Token != s.envelope.Token:
	case kind == typeUnknown:
		r.abort(s, fmt.Errorf("node %d has restarted, or has ended the session", m.From))
	default:
		if err := s.receive(m, func(frame []byte) error { return r.replied(s, frame) }); err != nil {
			r.config.Log.Warn("a relayed reply is malformed", "peer", m.From, "err", err)
			r.suspect(s, "sends malformed replies")
		}
	}
}

// replied handles the frame of a reply.
func (r *Relay) replied(s *outbound, frame []byte) error {
	token, reply, err := decodeReply(frame)
	c := s.calls[token]
	if err != nil || c == nil { // it was abandoned
		return err
	}
	delete(s.calls, token)
	if c.target != 0 {
		r.finish(c, reply)
	} else {
		r.judge(c, s.node(), reply)
	}
	return nil
}

// tickOutbound keeps a session alive while calls wait, and ends it if the other node is silent.
func (r *Relay) tickOutbound(s *outbound) {
	s.tick()
	isOpen := s.envelope.Token != 0
	if isOpen && len(s.calls) == 0 && len(s.unacked) == 0 {
		if s.idle, s.silent = s.idle+1, 0; s.idle >= idleTicks {
			delete(r.outbound, s.node())
		}
		return
	}
	switch {
	case max(s.silent, s.stalled) >= r.patience:
		r.suspect(s, "does not answer")
		return
	case s.silent%resendTicks != 0:
	case isOpen:
		s.post(0, []byte{typePing})
	default:
		s.greet(typeHello, s.nonce)
	}
	if r.ticks%resendTicks == 0 {
		r.dropAbandoned(s)
	}
}

// dropAbandoned ends the calls whose clients have left. One that is still queued stays, so that its
// bytes are counted.
func (r *Relay) dropAbandoned(s *outbound) {
	for token, c := range s.calls {
		if c.frame.left() > 0 || !c.IsAbandoned() {
			continue
		}
		delete(s.calls, token)
		s.put(laneOrdered, encodeCall(token, opCancel, &core.Request{}))
		err := context.DeadlineExceeded
		switch {
		case c.op == opCall: // as in await, which may notice it later
			err = fmt.Errorf("%w: %w", core.ErrUnknownOutcome, err)
		case !c.isReading():
			err = fmt.Errorf("%w: no answer in time", core.ErrUnknownOutcome)
		}
		r.finish(c, core.Reply{Err: err})
	}
}

// suspect ends a session with a node that has failed. Other replicas are preferred until it has
// answered again.
func (r *Relay) suspect(s *outbound, why string) {
	r.suspects[s.node()] = true
	r.abort(s, fmt.Errorf("node %d %s", s.node(), why))
}

// abort ends a session. Its calls go to other replicas, in their order, if that is safe.
func (r *Relay) abort(s *outbound, why error) {
	delete(r.outbound, s.node())
	for _, token := range slices.Sorted(maps.Keys(s.calls)) {
		switch c := s.calls[token]; {
		case c.frame.left() == 0 && !c.isReading():
			r.finish(c, core.Reply{Err: fmt.Errorf("%w: %v", core.ErrUnknownOutcome, why)})
		case c.target != 0 || why == core.ErrClosed:
			r.finish(c, core.Reply{Err: why})
		default:
			r.attempt(c)
		}
	}
}
