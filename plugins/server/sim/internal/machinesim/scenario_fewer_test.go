package machinesim

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// signUp creates a machine of three replicas like a template, and waits until it is ready.
func (s scenario) signUp(name string) core.GroupID {
	s.t.Helper()
	s.at(1).signUp(name, 3)
	s.await("ready machine", func() bool { return s.truth.Find(name, directory.Ready) != nil })
	return s.truth.Find(name, directory.Ready).ID
}

// withThirdDown returns three nodes, of which the directory lists the last as down.
func withThirdDown(t *testing.T) scenario {
	s := newScenario(t, 3)
	s.host(3).stop()
	s.await("node that is down", func() bool { n, _ := s.at(1).directory().Node(3); return n.Down })
	return s
}

func TestSignUpsGetTheirLastReplicaWhenTheNodeReturns(t *testing.T) {
	s := withThirdDown(t)
	var ids []core.GroupID
	for i := range directory.MaxSmallMoves + 4 {
		ids = append(ids, s.signUp(fmt.Sprint("m", i)))
	}
	s.write(ids[0], 1)
	s.wantReplicas(ids[0], 1, 2)
	if s.truth.IsMoving() {
		t.Error("got a move, which others would wait for")
	}
	s.host(2).stop()
	if s.serves(ids[0], 1, s.users.names[0], true) {
		t.Error("one node alone has acknowledged a write")
	}
	s.host(1).stop()
	s.end()
	for _, id := range ids {
		s.wantReplicas(id, 1, 2, 3)
	}
}

func TestSignUpBeforeTheNodeIsKnownToBeDown(t *testing.T) {
	s := newScenario(t, 3)
	s.host(3).stop()
	began := s.Now()
	s.wait(second)
	id := s.signUp("a")
	if took := s.Now() - began; took > 8*second {
		t.Errorf("got a machine after %d ms, want 8 s at most", took/millisecond)
	}
	s.write(id, 1)
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}

func TestSignUpDoesNotMoveToASilentNode(t *testing.T) {
	s := newScenario(t, 3)
	s.host(3).stop()
	s.wait(2 * second)
	c := s.creation("a", 1, 2)
	c.New.Wanted = 3
	s.do(c)
	s.wait(5 * second)
	s.wantReplicas(c.New.ID, 1, 2)
	s.end()
	s.wantReplicas(c.New.ID, 1, 2, 3)
}

func TestSignUpGetsItsLastReplicaOnANewNode(t *testing.T) {
	for _, isGrowing := range []bool{false, true} {
		s := withThirdDown(t)
		id := s.signUp("a")
		if isGrowing {
			s.host(3).start()
			s.await("move", func() bool { return s.truth.IsMoving() })
			s.host(3).stop()
		}
		s.host(3).abandon()
		s.awaitRest()
		s.wantReplicas(id, 1, 2)
		s.write(id, 1)
		s.addNode()
		s.end()
		s.wantReplicas(id, 1, 2, 4)
	}
}

func TestMachineGetsItsWantedReplicasWhenTheClusterGrows(t *testing.T) {
	s := newScenario(t, 3)
	c := s.creation("a", 1, 2, 3)
	c.New.Wanted, c.New.WantedLater = 5, true
	s.do(c)
	s.addNode()
	s.awaitRest()
	s.wantReplicas(c.New.ID, 1, 2, 3)
	s.write(c.New.ID, 1)
	s.addNode()
	s.end()
	s.wantReplicas(c.New.ID, 1, 2, 3, 4, 5)
}
