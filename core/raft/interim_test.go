package raft_test

import (
	"errors"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// blockedByNode3 returns three voters whose leader has crashed. Node 2 lacks an entry of node 3.
func blockedByNode3(t *testing.T, exclude func(*raft.Raft)) *trial {
	x := newTrial(t, 3, 0, raft.Config{})
	x.do(3, exclude)
	x.put(1)
	x.hear(1, 3)
	x.take(1, 2)
	x.ok(x.Crash(x.Node(1), 0))
	x.lines = nil
	return x
}

func bar(r *raft.Raft) { r.Bar(true, true) }

// electNode3 lets time pass until node 3 is elected, and drops its first messages as the leader.
func (x *trial) electNode3() {
	x.t.Helper()
	for range 100 {
		x.do(2, (*raft.Raft).Tick)
		x.do(3, (*raft.Raft).Tick)
		x.hear(3, 2)
		x.hear(2, 3)
		if x.Link(3, 2) > 0 && x.Flight(3, 2, 0).Kind == core.MsgAppend {
			x.take(3, 2)
			return
		}
	}
	x.t.Fatal("node 3 is not elected")
}

func TestVoterThatMustNotLeadHandsItsLogOver(t *testing.T) {
	for _, exclude := range []func(*raft.Raft){bar, (*raft.Raft).Retire} {
		x := blockedByNode3(t, exclude)
		x.goesOn(2)
		if all := strings.Join(x.lines, "\n"); strings.Contains(all, "3: leader") {
			t.Errorf("node 3 has told its caller that it leads:\n%s", all)
		}
	}
}

// The write of its own vote bars a candidate whose disk hangs.
func TestCandidateThatIsBarredHandsItsLogOver(t *testing.T) {
	x := blockedByNode3(t, func(*raft.Raft) {})
	x.pass(10, 2)
	x.do(3, (*raft.Raft).Campaign)
	x.hear(3, 2)
	x.hear(2, 3)
	x.do(3, bar)
	x.ok(x.DeliverAll())
	if x.leader() != 2 {
		t.Errorf("node %d leads, want node 2", x.leader())
	}
}

func TestInterimLeaderServesNothing(t *testing.T) {
	x := blockedByNode3(t, bar)
	x.electNode3()
	x.do(3, bar) // a caller may repeat it
	r := x.r(3)
	for _, err := range []error{
		r.Propose([]core.Entry{{Kind: core.EntryCommand}}), r.Read(1), r.Transfer(2),
	} {
		if e, ok := errors.AsType[*core.NotLeaderError](err); !ok || e.Leader != 0 {
			t.Errorf("got %v, want no leader", err)
		}
	}
	if s := r.Status(); s.Role != raft.Candidate || s.Leader != 0 {
		t.Errorf("got %+v, want a candidate", s)
	}
	x.pass(2)
	if x.leader() != 2 {
		t.Errorf("node %d leads after the next heartbeats, want node 2", x.leader())
	}
}

func TestInterimLeaderWithoutASuccessorStepsDownOnce(t *testing.T) {
	x := blockedByNode3(t, bar)
	x.electNode3()
	x.ok(x.Crash(x.Node(2), 0))
	x.ok(x.Restart(x.Node(1)))
	x.do(1, bar)
	term := x.r(3).Term()
	x.pass(1000)
	if s := x.r(3).Status(); s.Role != raft.Follower || s.Term != term {
		t.Errorf("got %v in term %d, want a follower in term %d", s.Role, s.Term, term)
	}
}

func TestInterimLeaderThatMayLeadAgainDoes(t *testing.T) {
	x := blockedByNode3(t, bar)
	x.electNode3()
	x.ok(x.Restart(x.Node(1)))
	x.do(1, bar)
	x.Node(2).Auto(false, true) // it answers, and never catches up
	x.pass(5)
	x.do(3, func(r *raft.Raft) { r.Bar(false, false) })
	x.goesOn(3)
}

// A braked replica is barred only while it follows a leader.
func TestInterimLeaderLeavesOnceTheBlockedVoterHasItsLog(t *testing.T) {
	x := blockedByNode3(t, bar)
	x.electNode3()
	x.do(2, bar)
	x.pass(2)
	if role := x.r(3).Role(); role != raft.Follower || x.r(2).LastIndex() != x.r(3).LastIndex() {
		t.Errorf("node 3 is a %v; the logs end at %d and %d", role,
			x.r(2).LastIndex(), x.r(3).LastIndex())
	}
}

func TestBarredVoterThatBlocksNobodyStartsNoElection(t *testing.T) {
	x := blockedByNode3(t, bar)
	x.do(2, bar)
	x.pass(1000)
	if term := x.r(3).Term(); term != 1 {
		t.Errorf("got term %d, want 1", term)
	}
}

// Node 1 needs the vote of node 4, which has an entry of a later term and does not campaign as a
// learner. Node 2 needs the vote of node 1, whose log is longer.
func TestLearnerHandsItsLogOverIfAPromotionNeedsItsVote(t *testing.T) {
	x := newTrial(t, 3, 1, raft.Config{})
	x.isolate(1, true)
	x.change(1, func(m []core.Member) []core.Member {
		m[3].Role, m[3].Disk = core.Voter, x.Node(4).Disk()
		return m
	})
	x.restart(2)
	x.do(3, (*raft.Raft).Campaign)
	for range 2 {
		x.hear(3, 2)
		x.hear(2, 3)
	}
	x.isolate(2, true)
	x.ok(x.DeliverAll())
	x.ok(x.Crash(x.Node(3), 0))
	if x.r(4).LastIndex() == x.r(2).LastIndex() {
		t.Fatal("want only the learner to have the first entry of node 3")
	}
	x.isolate(1, false)
	x.isolate(2, false)
	x.goesOn(1, 2, 4)
}
