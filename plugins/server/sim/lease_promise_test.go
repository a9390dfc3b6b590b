package sim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestLeaseAndAnOldRefusal checks that a higher term does not end the promise behind a lease. Node
// 2 has replied to leader 1 and thus promised not to vote for an election timeout. Then a delayed
// refusal of node 3 raises its term. All clocks are correct and no process is paused; messages are
// only lost and delayed.
func TestLeaseAndAnOldRefusal(t *testing.T) {
	o := Options{Nodes: 3}
	o.Engine.ClockDriftPPM = 1000
	staged(t, o, 1, func(s *stage) {
		net := s.w.Net
		s.lead(1)
		s.put("a", 1)
		s.run(Second)
		s.cut(1, 3)
		s.cut(3, 1)
		refusal := s.lateRefusal()
		// Node 2 receives messages of node 1 again. Those of node 3 are delayed.
		again := false
		net.Hold = func(m *core.Message) bool {
			again = again || m.From == 3 && m.Kind == core.MsgPreVote
			return m.From == 3
		}
		s.run(60 * Millisecond)
		s.until("node 3 asks again", func() bool { return again })
		asked := net.held
		net.held, net.Hold = nil, nil
		net.carry(refusal)
		s.run(2 * Millisecond)
		s.cut(1, 2)
		s.cut(2, 1)
		for _, f := range asked {
			net.carry(f)
		}
		s.until("node 3 leads", func() bool { l := s.w.Leader(); return l != nil && l.ID == 3 })
		s.put("a", 2)
		if op := s.query(1, core.Lease, "a"); s.fate(op) == Acked {
			s.equal("read under a lease", fmt.Sprint(s.answer(op)), "2")
		}
	})
}

// lateRefusal isolates node 1 until node 3 has lost an election and then refuses a pre-vote of node
// 2. It returns the refusal, which has not been delivered. All other messages that were held back
// are lost.
func (s *stage) lateRefusal() frame {
	s.Helper()
	net, stood, refused := s.w.Net, false, false
	net.Hold = func(m *core.Message) bool {
		switch {
		case m.From == 3 && m.Kind == core.MsgVote:
			stood = true
			return true
		case m.From == 2 && m.To == 3 && m.Kind == core.MsgPreVote:
			return !stood
		case m.From == 3 && m.Kind == core.MsgPreVoteReply:
			refused = refused || m.Reject
			return true
		}
		return m.From == 1
	}
	s.until("refusal under way", func() bool { return refused })
	var refusal frame
	for _, f := range net.held {
		if f.from == 3 && f.kind == core.MsgPreVoteReply {
			refusal = f
		}
	}
	net.held = nil
	return refusal
}
