package machinesim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// many creates machines on the nodes 1, 2 and 4.
func (s scenario) many(n int) (ids []core.GroupID) {
	for i := range n {
		ids = append(ids, s.beginMachine(fmt.Sprint("m", i), 1, 2, 4))
	}
	s.awaitRest()
	return ids
}

// mostMoves waits until node 4 has no replica, and returns the most moves that ran at once.
func (s scenario) mostMoves() (most int) {
	s.await("empty node", func() bool {
		moving := slices.DeleteFunc(slices.Clone(s.truth.Groups), func(g *directory.Group) bool {
			return !g.IsMoving()
		})
		most = max(most, len(moving))
		return len(moving) == 0 && !slices.ContainsFunc(s.truth.Groups, func(g *directory.Group) bool {
			return slices.Contains(g.Replicas, 4)
		})
	})
	return most
}

func TestSmallMachinesAreDrainedSideBySide(t *testing.T) {
	s := newScenario(t, 4)
	s.many(40)
	began := s.Now()
	s.at(1).drain(4)
	if most := s.mostMoves(); most != directory.MaxSmallMoves || s.Now()-began > 4*second {
		t.Errorf("got %d moves at once, and all in %d ms; want %d, and 4 s at most", most,
			(s.Now()-began)/millisecond, directory.MaxSmallMoves)
	}
	s.end()
}

func TestSmallMachinesAreRebuiltSideBySide(t *testing.T) {
	s := newScenario(t, 4)
	s.many(20)
	s.host(4).stop()
	s.host(4).abandon()
	if most := s.mostMoves(); most != directory.MaxSmallMoves {
		t.Errorf("got %d moves at once, want %d", most, directory.MaxSmallMoves)
	}
	s.end()
}

func TestMachineMovesToOtherNodesUnderClients(t *testing.T) {
	s := newScenario(t, 6)
	id := s.machine("a", 1, 2, 3)
	s.serve()
	s.do(directory.Change{
		Op: directory.OpMove, Group: id, Epoch: 1, Replicas: []core.NodeID{4, 5, 6}, Leader: 5,
	})
	s.settle(id)
	s.end()
	s.wantReplicas(id, 4, 5, 6)
}

// moveUntilAllVote moves a machine off its leader, node 1, and returns once the new nodes vote.
func (s scenario) moveUntilAllVote(id core.GroupID, to ...core.NodeID) {
	s.do(directory.Change{Op: directory.OpMove, Group: id, Epoch: 1, Replicas: to, Leader: 4})
	s.await("new voters", func() bool {
		voters := s.ledger(id).members.With(core.Voter)
		return !slices.ContainsFunc(to, func(n core.NodeID) bool { return !slices.Contains(voters, n) })
	})
}

func TestMoveEndsAlthoughANodeThatStaysIsDown(t *testing.T) {
	s := newScenario(t, 5)
	id := s.machine("a", 1, 2, 3)
	s.host(3).stop()
	s.moveUntilAllVote(id, 3, 4, 5)
	s.await("end of the move", func() bool { return !s.truth.IsMoving() })
	s.write(id, 4)
	s.end()
	s.wantReplicas(id, 3, 4, 5)
}

func TestMoveToANodeThatVotesAndFailsIsCancelled(t *testing.T) {
	s := newScenario(t, 6)
	id := s.machine("a", 1, 2, 3)
	s.moveUntilAllVote(id, 4, 5, 6)
	s.host(6).stop()
	s.wait(10 * second)
	if g := s.truth.Group(id); !g.Stalled {
		t.Fatalf("got %s, want a stalled move", directory.Encode(g))
	}
	s.do(directory.Change{Op: directory.OpCancel})
	s.await("end of the move", func() bool { return !s.truth.IsMoving() })
	s.write(id, 1)
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}
