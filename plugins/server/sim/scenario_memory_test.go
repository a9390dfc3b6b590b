package sim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// withoutMemory runs a scenario on three hosts at the newest feature level, and names their roles.
func withoutMemory(t *testing.T, play func(s *stage, leader, other, small core.NodeID)) {
	staged(t, Options{Nodes: 3, Votes: VotesOfDisks}, 4, func(s *stage) {
		s.put("before", "old")
		s.run(Second)
		leader := s.leader().ID
		other := s.other(leader).ID
		play(s, leader, other, s.other(leader, other).ID)
		s.w.EndFaults()
	})
}

// takeMemory leaves hosts the memory for so many more commands.
func (s *stage) takeMemory(commands uint64, ids ...core.NodeID) {
	for _, id := range ids {
		s.w.Inflict(Fault{Kind: FaultNoMemory, Node: id, Number: commands, Until: s.w.now + Hour})
	}
	s.run(Millisecond)
}

func (s *stage) applied(id core.NodeID) core.Index { return s.w.Host(id).Status().AppliedIndex }

func TestBrakedFollowerStoresButDoesNotApply(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		before := s.applied(small)
		s.takeMemory(3, small)
		s.kill(other)
		s.fill("k", 50)
		s.holds("k49", 49)
		s.equal("applied", s.applied(small), before+3)
		s.equal("stored", s.w.Host(small).Status().LastIndex, s.w.Host(leader).Status().LastIndex)

		s.w.EndFaults()
		s.until("catching up", func() bool { return s.applied(small) == s.applied(leader) })
	})
}

func TestBrakedFollowerAnswersOnlyStaleReads(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		s.takeMemory(0, small)
		s.put("before", "new")
		s.run(Second / 2)
		got, err := s.read(small, core.Stale, "before")
		s.ok(err)
		s.equal("stale read", got, "old")
		if got, err := s.read(small, core.Linearizable, "before"); err == nil {
			s.Fatalf("a linearizable read has returned %v", got)
		}
	})
}

func TestBrakedFollowerResumesFromASnapshot(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		s.w.Inflict(Fault{Kind: FaultNoMemory, Node: small, Span: Second, Until: s.w.now + Hour})
		s.fill("k", 5)
		s.until("a snapshot", func() bool { return s.applied(small) == s.applied(leader) })
		got, err := s.read(small, core.Linearizable, "k4")
		s.ok(err)
		s.equal("read", fmt.Sprint(got), "4")
	})
}

// The braked node has a longer log than the other follower, which therefore cannot be elected.
func TestBrakedNodeThatIsElectedHandsOver(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		before := s.applied(small)
		s.takeMemory(0, small)
		s.kill(other)
		s.fill("k", 200)
		s.kill(leader)
		s.start(other)
		s.leaderAmong(other)
		s.holds("k199", 199)
		s.keepsLeader(func() { s.write(3*Second, 1) })
		s.equal("applied", s.applied(small), before)
	})
}

func TestBrakedLeaderAppliesIfNoOtherCanLead(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		s.takeMemory(0, other, small)
		s.fill("k", 20)
		s.kill(leader)
		s.holds("k19", 19)
		s.put("after", "new")
		follower := s.other(leader, s.leader().ID)
		if status := follower.Status(); status.AppliedIndex+20 > status.LastIndex {
			s.Fatalf("node %d has applied %d of %d", follower.ID, status.AppliedIndex, status.LastIndex)
		}
	})
}

func TestBrakedLeaderDoesNotWaitForAVoterThatGetsNoEntries(t *testing.T) {
	staged(t, Options{Nodes: 5, Votes: VotesOfDisks}, 2, func(s *stage) {
		s.put("before", "old")
		s.run(Second)
		leader := s.leader().ID
		stuck := s.other(leader).ID
		s.takeMemory(0, slices.DeleteFunc(ids(1, 5), func(id core.NodeID) bool {
			return id == leader || id == stuck
		})...)
		s.w.Net.Hold = func(m *core.Message) bool {
			return m.To == stuck && (len(m.Entries) > 0 || m.Kind == core.MsgSnapshotChunk)
		}
		s.fill("k", 20)
		s.kill(leader)
		s.run(5 * Second)
		s.put("after", "new")
		s.w.Net.held, s.w.Net.Hold = nil, nil
		s.w.EndFaults()
	})
}

func TestLeaderAppliesWhatItHasAdmitted(t *testing.T) {
	withoutMemory(t, func(s *stage, leader, other, small core.NodeID) {
		s.takeMemory(0, leader)
		s.keepsLeader(func() { s.put("after", "new") })
	})
}
