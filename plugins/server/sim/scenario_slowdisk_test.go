package sim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// usualTiming returns options with the timing that users get.
func usualTiming(nodes int) Options {
	return Options{Nodes: nodes, SegmentBytes: 1 << 20, Engine: engine.Config{
		SnapshotEntries: 1_000_000, Raft: raft.Config{ElectionTicks: 50, HeartbeatTicks: 10},
	}}
}

// crawl makes each write to the logs of the hosts take a span longer, from now on.
func (s *stage) crawl(span core.Instant, ids ...core.NodeID) {
	for _, id := range ids {
		s.w.Inflict(Fault{Kind: FaultCrawl, Node: id, Span: span, Until: s.w.now + 60*Minute})
	}
}

// write sends rounds of commands to the leader for a span, each after the last is answered.
func (s *stage) write(span core.Instant, clients int) {
	for end := s.w.now + span; s.w.now < end; s.run(20 * Millisecond) {
		s.fill("k", clients)
	}
}

// keepsLeader fails the test if an election happens during play.
func (s *stage) keepsLeader(play func()) {
	s.Helper()
	was := s.leader().Status()
	play()
	if now := s.leader().Status(); now.Term != was.Term {
		s.Fatalf("node %d leads term %d, want node %d in term %d", now.Leader, now.Term, was.Leader,
			was.Term)
	}
}

func TestSlowLeaderHandsOver(t *testing.T) {
	for _, clients := range []int{1, 8} {
		t.Run(fmt.Sprint(clients), func(t *testing.T) {
			staged(t, usualTiming(3), 2, func(s *stage) {
				slow := s.leader()
				s.crawl(300*Millisecond, slow.ID)
				s.keepsLeader(func() { s.write(9*Second, clients) })
				s.write(3*Second, clients)
				if s.leader() == slow {
					s.Fatalf("node %d still leads", slow.ID)
				}
				s.keepsLeader(func() { s.write(3*Second, clients) })
			})
		})
	}
}

func TestSlowFollowerMovesNoLeadership(t *testing.T) {
	staged(t, usualTiming(3), 2, func(s *stage) {
		s.crawl(300*Millisecond, s.other(s.leader().ID).ID)
		s.keepsLeader(func() { s.write(13*Second, 1) })
	})
}

func TestSlowDisksEverywhereMoveNoLeadership(t *testing.T) {
	staged(t, usualTiming(3), 2, func(s *stage) {
		s.crawl(300*Millisecond, 1, 2, 3)
		s.keepsLeader(func() { s.write(25*Second, 1) })
	})
}

func TestOneStalledWriteMovesNoLeadership(t *testing.T) {
	staged(t, usualTiming(3), 2, func(s *stage) {
		s.keepsLeader(func() {
			s.w.Inflict(Fault{Kind: FaultStall, Until: s.w.now + Second})
			s.write(Second/2, 8)
			s.run(15 * Second)
		})
	})
}

// TestLeadershipSettlesOnAFastDisk has two slow disks among five.
func TestLeadershipSettlesOnAFastDisk(t *testing.T) {
	staged(t, usualTiming(5), 2, func(s *stage) {
		first := s.leader().ID
		second := s.other(first).ID
		s.crawl(300*Millisecond, first, second)
		for range 24 {
			if id := s.leader().ID; id == first || id == second {
				s.write(Second, 1)
			}
		}
		if id := s.leader().ID; id == first || id == second {
			s.Fatalf("node %d leads with a slow disk", id)
		}
	})
}
