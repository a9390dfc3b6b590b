package machinesim

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

func TestMachinesWorkWhileTheDirectoryHasNoMajority(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 3, 4, 5)
	s.wait(second)
	s.host(1).stop()
	s.host(2).stop()
	s.host(3).stop()
	s.wait(5 * second)
	s.write(id, 4)
	s.host(3).start()
	s.host(5).stop()
	s.write(id, 4)
	s.end()
	s.wantReplicas(id, 3, 4, 5)
}

// freeze cuts a node off from the default group as soon as its copy of a group meets a condition.
func (s scenario) freeze(node core.NodeID, id core.GroupID, ok func(*directory.Group) bool) func() {
	s.t.Helper()
	s.await("state to return to", func() bool {
		g := s.at(node).directory().Group(id)
		return g != nil && ok(g)
	})
	s.wait(5 * millisecond) // for its disk
	return s.Network.Separate(defaultGroup, node)
}

func TestRecoveryKeepsMachinesThatTheDirectoryHasLost(t *testing.T) {
	s := newScenario(t, 4)
	join := s.Network.Separate(defaultGroup, 4)
	id := s.machine("a", 1, 2, 3)
	join()
	s.recoverFrom(s.host(4))
	s.end()
	s.wait(10 * second)
	if s.truth.Group(id) != nil || !s.has(1, id) || !s.has(2, id) || !s.has(3, id) {
		t.Error("the directory knows the machine, or a replica is gone")
	}
}

func TestRecoveredRemovalSparesALaterReplica(t *testing.T) {
	s := newScenario(t, 6)
	id := s.machine("a", 1, 2, 4)
	resume := s.Network.Separate(defaultGroup, 4)
	s.move(id, 1, 4, 5, 4, 5, 4)
	join := s.freeze(6, id, func(g *directory.Group) bool { return len(g.Removed) > 0 })
	resume()
	s.settle(id)
	s.write(id, 4)
	join()
	s.recoverFrom(s.host(6))
	s.Network.Separate(machineGroups, 1) // so that the nodes act before the group has a leader
	s.Network.Separate(machineGroups, 2)
	s.wait(5 * second)
	s.end()
	s.wantReplicas(id, 1, 2, 4)
	if s.coverage[adopted] == 0 {
		t.Error("the group was not ahead of the directory")
	}
}

func TestRecoveredRemovalEndsIfTheLaterReplicaHasNotJoined(t *testing.T) {
	s := newScenario(t, 6)
	id := s.machine("a", 1, 2, 4)
	resume := s.Network.Separate(defaultGroup, 4)
	s.move(id, 1, 4, 5, 4)
	join := s.freeze(6, id, func(g *directory.Group) bool { return len(g.Removed) > 0 })
	for _, node := range []core.NodeID{1, 2} {
		s.Network.Separate(machineGroups, node)
	}
	s.wait(3 * second / 2) // the leader steps down
	resume()
	s.await("later replica", func() bool { return s.coverage[returned] > 0 && s.has(4, id) })
	join()
	s.recoverFrom(s.host(6))
	s.end()
}

// The machine has been used and has moved off its seed, and another of its nodes is down.
func TestRecoveredCreationKeepsItsData(t *testing.T) {
	s := newScenario(t, 5)
	id := s.beginMachine("a", 1, 2, 3)
	join := s.freeze(5, id, isLive)
	s.settle(id)
	s.write(id, 1)
	s.move(id, 2, 1, 4)
	s.settle(id)
	join()
	s.recoverFrom(s.host(5))
	s.Network.Separate(virtual.EveryGroup, 3)
	s.Network.Separate(machineGroups, 2)
	s.wait(8 * second)
	s.end()
	s.wantReplicas(id, 2, 3, 4)
}

func TestDropAfterARecoveryIncludesAReplacementWithData(t *testing.T) {
	s := newScenario(t, 5)
	old := s.machine("a", 1, 2, 3)
	s.ledger(old).isCondemned = true
	replacement := s.creation("a", 1, 2, 3)
	replacement.New.Replaces = old
	id := replacement.New.ID
	s.do(replacement)
	join := s.freeze(5, id, isLive)
	s.settle(id)
	s.write(id, 1)
	join()
	s.Network.Separate(machineGroups, 1) // so that the replacement does not become ready again
	s.Network.Separate(machineGroups, 2)
	s.recoverFrom(s.host(5))
	s.await("directory", func() bool { return s.leader(core.DefaultGroup) != nil })
	s.wait(second)
	s.leader(core.DefaultGroup).drop(s.truth.Group(old))
	s.await("drop of the replacement", func() bool { return s.ledger(id).isDropped })
	s.end()
}

// enforce turns access control on, and returns a second user, whom all nodes know.
func (s scenario) enforce() string {
	s.t.Helper()
	s.addUser()
	s.wait(second / 10)
	s.enableAccess()
	s.await("access control", func() bool { return s.users.enforced })
	s.wait(second / 2)
	return s.users.names[1]
}

// remove begins to remove a user.
func (s scenario) remove(user string) {
	s.changeAccess(access.Change{Op: access.RemoveUser, User: user}, func() {
		s.users.revoked = append(s.users.revoked, user)
	})
}

func (s scenario) isRevoked() bool { return len(s.users.revoked) > 0 }

func TestRevokedUserAtANodeThatIsCutOffFromTheDirectory(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 1, 2, 4)
	user := s.enforce()
	s.Network.Separate(defaultGroup, 4, 5)
	for _, want := range []bool{true, false} {
		for _, node := range []core.NodeID{4, 5} { // with a replica, and without one
			if s.serves(id, node, user, true) != want || s.serves(id, node, user, false) != want {
				t.Errorf("node %d: want served: %t", node, want)
			}
		}
		s.remove(user)
		s.await("revocation", s.isRevoked)
	}
	s.end()
}

func TestDropAndRevocationWaitForReplicasThatStillServe(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 4, 5, 1)
	user := s.enforce()
	s.Network.Separate(defaultGroup, 4, 5)
	s.drop(id)
	s.remove(user)
	s.wait(second)
	if !s.serves(id, 4, user, true) {
		t.Error("the replicas that have missed the drop do not serve")
	}
	s.end()
	s.await("revocation", s.isRevoked)
}

func TestMachineBecomesReadyOnlyAtTheFloor(t *testing.T) {
	s := newScenario(t, 4)
	user := s.enforce()
	resume := s.Network.Separate(machineGroups, 1)
	id := s.beginMachine("a", 4, 1, 2)
	s.await("floor", func() bool { return s.has(4, id) && s.at(4).policy(id).Enabled })
	s.Network.Separate(defaultGroup, 4)
	stale := s.at(4).policy(id).Floor.Index
	s.remove(user)
	s.await("revocation", s.isRevoked)
	resume()
	s.await("voters", func() bool { return len(s.ledger(id).members.With(core.Voter)) == 3 })
	// The report of the leader, which has missed the revocation, arrives all the same.
	s.commit(directory.Change{
		Op: directory.OpReport, Group: id, Epoch: 1, Replicas: []core.NodeID{1, 2, 4}, Floor: stale,
	})
	if g := s.truth.Group(id); isReady(g) {
		s.at(4).ask(g, user, true, nil)
	}
	s.wait(second)
	s.end()
	s.wantReplicas(id, 1, 2, 4)
}
