package machinesim

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

func TestReplicaMovesAwayAndBackAmongStaleMessages(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 3)
	s.serve()
	s.Network.Repeated = 0.5
	s.move(id, 2, 1, 4, 1, 4, 1, 4, 1)
	s.settle(id)
	s.wait(virtual.MaxDelay)
	s.end()
	s.wantReplicas(id, 1, 2, 3)
	if s.coverage[returned] != 5 {
		t.Errorf("got %d returns, want 5", s.coverage[returned])
	}
}

func TestReplicaReturnsOnlyAfterItsDeletion(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 1, 2, 4)
	s.Network.Separate(defaultGroup, 4)
	s.move(id, 1, 4, 5, 4)
	s.wait(2 * second)
	s.wantReplicas(id, 1, 2, 5)
	if !s.has(4, id) {
		t.Error("node 4 has no stale replica")
	}
	s.end()
	s.wantReplicas(id, 1, 2, 4)
}

// A request of a leader may be late by any time.
func TestChangeOfAnEarlierEpochIsRefused(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 3)
	s.move(id, 1, 3, 4, 3)
	s.settle(id)
	late := core.Change{Epoch: 2, Steps: []core.ChangeStep{{Op: core.ChangeAdd, Node: 4}}}
	r := core.Request{Group: id, Kind: core.RequestChange, Data: directory.Encode(late)}
	s.leader(id).Submit(r, func(core.Reply) {})
	s.wait(second)
	s.end()
}

func TestReportOfAnEarlierEpochIsRefused(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 3)
	s.move(id, 1, 3, 4)
	s.settle(id)
	s.Network.Separate(machineGroups, 3)
	s.move(id, 1, 4, 3)
	s.await("move", func() bool { return s.truth.Group(id).IsMoving() })
	s.commit(directory.Change{
		Op: directory.OpReport, Group: id, Epoch: 1, Replicas: []core.NodeID{1, 2, 3},
	})
	s.wait(second)
	s.end()
}

func TestLeaderReportsOnlyACommittedMembership(t *testing.T) {
	s := newScenario(t, 6)
	id := s.machine("a", 1, 5, 3)
	s.move(id, 1, 3, 6)
	// The other voters stop as the leader leaves the joint membership.
	s.await("removal", func() bool {
		m, _ := s.ledger(id).members.Find(3)
		return m.Role == core.Outgoing
	})
	s.host(5).stop()
	s.host(6).stop()
	s.await("loss of the leader", func() bool { return s.leader(id) == nil })
	// It is elected again, with that membership in its log, and cannot commit it.
	s.host(5).start()
	s.await("leader", func() bool { return s.leader(id) == s.at(1) })
	s.host(5).stop()
	s.wait(second)
	s.end()
}

func TestMoveWaitsForTheVoteOfItsNode(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 3)
	s.Network.Separate(machineGroups, 4)
	s.move(id, 1, 3, 4)
	s.wait(3 * second)
	s.host(2).stop()
	s.write(id, 1)
	s.end()
	s.wantReplicas(id, 1, 2, 4)
}

func TestDrainToADeadNodeIsCancelled(t *testing.T) {
	s := newScenario(t, 4)
	a, b := s.machine("a", 1, 2, 3), s.machine("b", 2, 1, 3)
	s.host(4).stop()
	s.at(1).drain(3)
	s.wait(5 * second)
	s.write(a, 3)
	if n, _ := s.truth.Node(3); !n.Draining || !s.truth.IsMoving() {
		t.Fatal("the drain has ended")
	}
	s.do(directory.Change{Op: directory.OpCancel, Node: 3})
	s.await("end of the moves", func() bool { return !s.truth.IsMoving() })
	s.end()
	s.wantReplicas(a, 1, 2, 3)
	s.wantReplicas(b, 1, 2, 3)
}

func TestDrainToARemovedNodeTurnsBack(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 3)
	s.host(4).stop()
	s.at(1).drain(3)
	s.await("move", func() bool { return s.truth.Group(id).IsMoving() })
	s.host(4).abandon()
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}

// Then the voters 1 and 3 are a majority neither of Replicas nor of From.
func TestMoveThatLosesTwoTargetsIsRepairedAgain(t *testing.T) {
	s := newScenario(t, 7)
	id := s.machine("a", 1, 2, 3)
	s.Network.Separate(machineGroups, 4, 5)
	wants := func(node core.NodeID) func() bool {
		return func() bool { return slices.Contains(s.truth.Group(id).Replicas, node) }
	}
	s.at(1).drain(3)
	s.await("move", wants(4))
	s.host(2).stop()
	s.host(2).abandon()
	s.await("repair", wants(5))
	s.host(4).stop()
	s.host(5).stop()
	s.wait(5 * second)
	s.host(4).abandon()
	s.host(5).abandon()
	s.end()
	s.wantReplicas(id, 1, 6, 7)
}

// A recovery of the directory can leave an even number.
func TestGroupOfFourReplicasEndsAMove(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 1, 2, 3, 4)
	s.move(id, 1, 4, 5)
	s.end()
	s.wantReplicas(id, 1, 2, 3, 5)
}

func TestNodesAreAddedDrainedAndDestroyedUnderClients(t *testing.T) {
	s := newScenario(t, 4)
	ids := []core.GroupID{s.machine("a", 1, 2, 3), s.machine("b", 2, 3, 4), s.machine("c", 4, 1, 2)}
	s.serve()
	for _, step := range []func(){
		s.addNode, func() { s.at(1).drain(2) }, func() { s.at(2).retire() }, func() { s.at(4).destroy() },
	} {
		step()
		s.wait(second)
		s.awaitRest()
	}
	s.end()
	for _, id := range ids {
		s.wantReplicas(id, 1, 3, 5)
	}
}

func TestTwoOfFiveNodesAreDestroyed(t *testing.T) {
	s := newScenario(t, 5)
	kept, lost := s.machine("a", 4, 1, 2), s.machine("b", 3, 4, 5)
	for _, h := range s.hosts[3:] {
		h.stop()
		h.abandon()
	}
	s.end()
	s.wantReplicas(kept, 1, 2, 3)
	g := s.truth.Find("b", directory.Ready)
	if g == nil || g.ID == lost {
		t.Fatalf("got %s, want a recovered machine", directory.Encode(g))
	}
	s.ledger(lost).checkItems(s.ledger(g.ID).begins, 1)
	s.check()
}
