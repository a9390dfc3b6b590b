package raft_test

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

func TestOldRepliesConfirmNoNewRead(t *testing.T) {
	x := newTrial(t, 5, 0, raft.Config{})
	x.ok(x.Read(x.Node(2), 1))
	request := x.take(2, 1)
	x.give(request)
	x.do(1, (*raft.Raft).Tick)
	var old []core.Message
	for id := core.NodeID(2); id <= 5; id++ {
		x.hear(1, id)
		old = append(old, x.take(id, 1)...)
	}
	x.give(old)
	x.isolate(1, true)
	x.pass(60, 2, 3, 4, 5)
	x.put(x.leader())
	x.pass(2, 2, 3, 4, 5)
	x.ok(x.Read(x.Node(1), 2))
	x.give(request)
	x.give(old) // the checker fails if read 2 gets the old index
	if !leads(x.Node(1)) || !x.r(1).Reading() {
		t.Fatal("the read at the deposed leader does not wait")
	}
}

func TestRemovedLeaderRestartsBeforeItsRemovalIsCommitted(t *testing.T) {
	x := newTrial(t, 2, 0, raft.Config{})
	x.change(1, func(m []core.Member) []core.Member { return m[1:] })
	x.hear(1, 2)
	x.hear(2, 1)
	x.take(1, 2)
	if x.r(1).Status().Membership.Joint() || !x.r(2).Status().Membership.Joint() {
		t.Fatal("want only node 1 to have left the joint membership")
	}
	x.restart(1)
	x.goesOn(2)
}

func TestNodeReturnsWithANewDiskInTheSameTerm(t *testing.T) {
	x := newTrial(t, 3, 0, raft.Config{Epoch: 1, FeatureLevel: core.LevelDirectory})
	x.put(1)
	x.hear(1, 3)
	old := x.take(3, 1)
	x.change(1, func(m []core.Member) []core.Member { return m[:2] })
	x.ok(x.DeliverAll())
	x.ok(x.Crash(x.Node(3), 0))
	x.Wipe(x.Node(3))
	x.ok(x.Restart(x.Node(3)))
	x.change(1, func(m []core.Member) []core.Member {
		return append(m, core.Member{ID: 3, Role: core.Learner | core.Joining})
	})
	x.give(old)
	x.goesOn(1, 2, 3)
	s := x.r(1).Status()
	if m, _ := s.Membership.Find(3); s.Term != 1 || m.Disk != x.Node(3).Disk() {
		t.Fatalf("term %d, %v", s.Term, s.Membership)
	}
}

func TestSnapshotReplacesAnUncommittedMembership(t *testing.T) {
	x := newTrial(t, 3, 0, raft.Config{})
	x.isolate(1, true)
	for range 8 {
		x.put(1)
	}
	x.change(1, func(m []core.Member) []core.Member { return m[:1] })
	x.pass(60)
	x.change(x.leader(), func(m []core.Member) []core.Member { m[0].Role = core.Learner; return m })
	x.pass(3)
	x.ok(x.Snapshot(x.Node(x.leader()), 0))
	if x.r(1).LastIndex() <= x.r(x.leader()).LastIndex() {
		t.Fatal("want node 1 to have the longer log")
	}
	x.isolate(1, false)
	x.goesOn(1, 2, 3)
	x.restart(1)
	if got, want := x.r(1).Status().Membership, x.r(2).Status().Membership; !got.Equal(want) {
		t.Fatalf("got %v, want %v", got, want)
	}
}

func TestLateRequestToTakeOverMeetsNoLease(t *testing.T) {
	x := newTrial(t, 3, 0, raft.Config{})
	x.ok(x.HandOver(x.Node(1), 2))
	late := x.take(1, 2)
	x.Cut(1, 2, true)
	x.pass(30, 1, 3)
	if s := x.r(1).Status(); s.Transfer != 0 || s.Role != raft.Leader || x.r(1).Confirmed() != 0 {
		t.Fatalf("%+v, round %d", s, x.r(1).Confirmed())
	}
	x.isolate(1, true)
	x.give(late)
	x.ok(x.DeliverAll())
	if x.leader() != 2 || x.r(1).Confirmed() != 0 {
		t.Fatal("want node 2 elected, and no lease at node 1")
	}
}

func TestFormerLeaderIsTheOnlyCandidate(t *testing.T) {
	x := newTrial(t, 3, 0, raft.Config{})
	x.ok(x.Crash(x.Node(3), 0))
	x.put(1)
	x.take(1, 2)
	x.restart(1)
	x.goesOn(1, 2)
}

func TestLearnerReadsFromTheOnlyVoter(t *testing.T) {
	x := newTrial(t, 1, 1, raft.Config{})
	x.put(1)
	x.lines = nil
	x.ok(x.Read(x.Node(2), 7))
	x.ok(x.DeliverAll())
	if all := strings.Join(x.lines, "\n"); x.r(2).Reading() || strings.Contains(all, "reject") {
		t.Fatal(all)
	}
}
