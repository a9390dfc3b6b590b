package raft_test

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// This file has the network of the explorer, which delivers, delays and loses messages.

// mostInFlight is the capacity of the network. It loses further messages.
const mostInFlight = 15

// inFlight has the messages in the network, followed by zeros. With search.anyOrder they are
// sorted. Otherwise they are in the order of sending, and the late ones come first, negated.
type inFlight [mostInFlight]messageID

func (f *inFlight) len() int {
	if n := slices.Index(f[:], 0); n >= 0 {
		return n
	}
	return mostInFlight
}

func (m messageID) isLate() bool   { return m < 0 }
func (m messageID) abs() messageID { return max(m, -m) }

// without returns the state without its message k.
func (s groupState) without(k int) groupState {
	copy(s.flight[k:], s.flight[k+1:])
	s.flight[mostInFlight-1] = 0
	return s
}

// send adds messages to the network, and removes the obsolete ones.
func (x *explorer) send(s *groupState, sent []messageID) {
	var room [2 * mostInFlight]messageID
	all := append(append(room[:0], s.flight[:s.flight.len()]...), sent...)
	all = slices.DeleteFunc(all, func(m messageID) bool {
		return x.isObsolete(s, &x.messages[m.abs()])
	})
	if x.anyOrder {
		slices.Sort(all)
	}
	kept := copy(s.flight[:], all)
	clear(s.flight[kept:])
	x.overflows += len(all) - kept
}

// isObsolete reports whether m is a reply that its receiver ignores now and after any restart.
func (x *explorer) isObsolete(s *groupState, m *core.Message) bool {
	to := x.node(s, int(m.To-1))
	isOlder, isCurrent := m.Term < to.durableTerm, m.Term == to.durableTerm
	switch m.Kind {
	case core.MsgPreVoteReply:
		return isOlder || isCurrent && !m.Reject
	case core.MsgVoteReply:
		return isOlder || isCurrent && to.role != raft.Candidate
	case core.MsgAppendReply:
		return isOlder
	}
	return false
}

// deliverEach adds the states after the delivery of each message that may arrive next.
func (x *explorer) deliverEach(v *visit) {
	for k, m := range v.flight[:v.flight.len()] {
		i, e := x.delivery(m.abs())
		x.step(v.without(k), v.number, i, e)
		if !x.anyOrder && !m.isLate() {
			return
		}
	}
}

// loseOrDelay adds the states after the loss or the delay of messages. It reports whether the
// network is at rest: all messages in it may stay there during the next cause.
func (x *explorer) loseOrDelay(v *visit) (isAtRest bool) {
	count := v.flight.len()
	if x.anyOrder {
		x.loseAllButFew(v, groupState{nodes: v.nodes, past: v.past}, 0, 0)
		return count <= x.mostLate
	}
	next := slices.IndexFunc(v.flight[:count], func(m messageID) bool { return !m.isLate() })
	if next < 0 {
		for k := range count {
			x.add(v.without(k), networkEdge(v))
		}
		return true
	}
	x.add(v.without(next), networkEdge(v))
	if next < x.mostLate {
		s := v.groupState
		s.flight[next] = -s.flight[next]
		x.add(s, networkEdge(v))
	}
	return false
}

// loseAllButFew adds s, which has kept some messages of v, and all states that also keep messages
// from index k on, up to mostLate in all.
func (x *explorer) loseAllButFew(v *visit, s groupState, kept, k int) {
	x.add(s, networkEdge(v))
	for ; kept < x.mostLate && k < v.flight.len(); k++ {
		s.flight[kept] = v.flight[k]
		x.loseAllButFew(v, s, kept+1, k+1)
	}
}
