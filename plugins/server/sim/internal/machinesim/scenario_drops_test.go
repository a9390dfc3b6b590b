package machinesim

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// replacingHosts is newScenario with replicas that move after 10 s of silence.
func replacingHosts(t *testing.T, nodes int) scenario {
	t.Helper()
	s := scenario{newWorld(options{
		seed: *scenarioSeed, nodes: nodes, voters: 3, zones: 1, snapshotEntries: 20, log: logWriter(),
		isPlain: true, replaceAfter: 10 * second,
	}), t}
	s.begin()
	s.check()
	return s
}

// The old hosts return together, and miss the drop and the revocation. They are all the voters of
// the first membership, but elect no leader.
func TestDropEndsWithoutTheHostsThatWereReplaced(t *testing.T) {
	s := replacingHosts(t, 6)
	id, old := s.machine("a", 4, 5, 6), []core.NodeID{4, 5, 6}
	user := s.enforce()
	for _, node := range old {
		s.host(node).stop()
		s.await("replacement", func() bool {
			g := s.truth.Group(id)
			return !g.IsMoving() && !slices.Contains(g.Replicas, node)
		})
	}
	s.drop(id)
	s.remove(user)
	s.wait(2 * second)
	if g := s.truth.Group(id); g != nil || !s.isRevoked() {
		t.Fatalf("got %s, and revoked %t", directory.Encode(g), s.isRevoked())
	}
	s.Network.Separate(defaultGroup, old...)
	for _, node := range old {
		s.host(node).start()
	}
	for _, node := range old {
		if s.serves(id, node, user, true) || s.leader(id) != nil {
			t.Errorf("the old replicas serve through node %d", node)
		}
	}
	s.end()
	for _, node := range old {
		if s.has(node, id) {
			t.Errorf("node %d has kept its replica", node)
		}
	}
}

func TestDropOfAGrowingMachineWaitsForItsOldVoters(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 4)
	s.Network.Separate(defaultGroup, 4)
	s.do(directory.Change{
		Op: directory.OpResize, Group: id, Epoch: 1, Replicas: []core.NodeID{1, 2, 4}, Leader: 4,
	})
	s.drop(id)
	s.await("deletions", func() bool { return len(s.truth.Group(id).Removed) == 1 })
	if !s.serves(id, 4, s.users.names[0], true) {
		t.Error("the replica that has missed the drop does not serve")
	}
	s.end()
}

func TestDropWaitsForASilentMajority(t *testing.T) {
	s := replacingHosts(t, 5)
	id := s.machine("a", 4, 5, 1)
	s.Network.Separate(defaultGroup, 4, 5)
	s.drop(id)
	s.wait(20 * second)
	if !s.serves(id, 4, s.users.names[0], true) {
		t.Error("the replicas that have missed the drop do not serve")
	}
	s.end()
}

func TestDropOutlastsASilentMinorityOnlyUntilReplicasMove(t *testing.T) {
	s := replacingHosts(t, 4)
	id := s.machine("a", 1, 2, 4)
	s.host(4).stop()
	s.drop(id)
	s.wait(8 * second)
	if s.truth.Group(id) == nil {
		t.Error("the group has left the directory early")
	}
	s.await("end of the drop", func() bool { return s.truth.Group(id) == nil })
	s.end()
	if s.has(4, id) {
		t.Error("node 4 has kept its replica")
	}
}

func TestNodeThatMissesADropDeletesAReplicaFromBeforeARecovery(t *testing.T) {
	s := replacingHosts(t, 4)
	id := s.machine("a", 1, 2, 4)
	s.recoverFrom(s.host(1))
	s.awaitRest()
	s.wait(10 * second)
	s.host(4).stop()
	s.drop(id)
	s.await("end of the drop", func() bool { return s.truth.Group(id) == nil })
	s.host(4).start()
	s.wait(10 * second)
	if s.has(4, id) {
		t.Error("node 4 has kept its replica")
	}
	s.end()
}
