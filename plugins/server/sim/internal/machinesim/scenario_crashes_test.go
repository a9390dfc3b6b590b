package machinesim

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// TestPowerCutAtEachStep cuts the power of each node at the changes of its disk during an
// operation: at all of them with -sim.stride 1.
func TestPowerCutAtEachStep(t *testing.T) {
	for name, prepare := range map[string]func(s scenario) (directory.Change, int){
		"create": func(s scenario) (directory.Change, int) { return s.creation("a", 2, 3, 4), 1 },
		"restore": func(s scenario) (directory.Change, int) {
			c := s.creation("a", 2, 3, 4)
			c.New.Seed = &directory.Seed{Node: 1, Disk: s.host(1).diskID, History: s.host(1).history.ID}
			s.at(1).states[c.New.ID], s.ledger(c.New.ID).begins = []byte("restored"), []byte("restored")
			return c, 0 // it fails if its node restarts
		},
		"move": func(s scenario) (directory.Change, int) {
			move := directory.Move{Group: s.machine("a", 1, 2, 3), From: 1, To: 4, Leader: 4}
			return directory.Change{Op: directory.OpPlan, Moves: []directory.Move{move}}, 1
		},
		"drop": func(s scenario) (directory.Change, int) {
			id := s.machine("a", 2, 3, 4)
			s.ledger(id).isCondemned = true
			return directory.Change{Op: directory.OpDrop, Group: id}, 0
		},
	} {
		cuts := 0
		for node := core.NodeID(1); node <= 4; node++ {
			for step, isCut := 1+int(node)%*stride, true; isCut; step += *stride {
				s := newScenario(t, 4)
				change, machines := prepare(s)
				victim := s.at(node)
				victim.fuse, victim.reason = step, cutAtWrite
				s.commit(change) // which is refused if the first attempt was carried out
				s.Until(restLimit, func() bool { return !victim.IsRunning() || s.unrest() == nil })
				if isCut = !victim.IsRunning(); isCut {
					cuts++
				}
				s.end()
				if len(s.truth.Groups) < machines {
					t.Fatalf("%s, node %d, step %d: the machine is missing", name, node, step)
				}
				s.wantLedgersToKnowAllReplicas()
			}
		}
		t.Logf("%s: %d power cuts", name, cuts)
		if cuts < 4 {
			t.Errorf("%s: got only %d power cuts", name, cuts)
		}
	}
}

// wantLedgersToKnowAllReplicas fails if a ledger would not notice the loss of some member's disk.
func (s scenario) wantLedgersToKnowAllReplicas() {
	s.t.Helper()
	for _, g := range s.truth.Groups {
		l := s.ledger(g.ID)
		for _, m := range l.members.Members {
			if l.disks[m.Disk] != kept {
				s.t.Fatalf("the ledger of group %d lacks the replica of node %d", g.ID, m.ID)
			}
		}
	}
}

func TestNodeIsDownDuringDropAndCreate(t *testing.T) {
	s := newScenario(t, 4)
	old := s.machine("a", 4, 2, 3)
	s.host(4).stop()
	s.drop(old)
	s.await("end of the drop", func() bool { return s.ledger(old).hasEnded })
	id := s.machine("a", 1, 2, 3)
	s.Network.Separate(defaultGroup, 4)
	s.host(4).start()
	if s.serves(old, 4, "", true) || !s.has(4, old) {
		t.Error("the old replica serves, or is gone before its node knows of the drop")
	}
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}

// The node restarts with a snapshot in which it has to begin a group that it has left since.
func TestNodeDoesNotActOnAReplayedDirectory(t *testing.T) {
	s := newScenario(t, 4)
	resume := s.Network.Separate(machineGroups, 2)
	id := s.beginMachine("a", 4, 2, 3)
	for s.at(4).directory().Group(id) == nil || !s.hasSnapshotOfDirectory(4) {
		s.do(directory.Change{Op: directory.OpEnable})
	}
	resume()
	s.settle(id)
	s.move(id, 2, 4, 1)
	s.settle(id)
	s.host(4).stop()
	s.Network.Separate(defaultGroup, 4)
	s.host(4).start()
	if g := s.at(4).directory().Group(id); g == nil || g.State != directory.Creating {
		t.Fatalf("the node starts with %s, want a creation", directory.Encode(g))
	}
	s.wait(second)
	s.end()
}

// hasSnapshotOfDirectory reports whether a node has a snapshot with the first group.
func (s scenario) hasSnapshotOfDirectory(node core.NodeID) bool {
	state, err := s.at(node).store.State(core.DefaultGroup)
	s.Must(err)
	return state.Snapshot.Time >= s.truth.Groups[0].Changed
}

func TestSeedThatIsLostDoesNotBeginAgain(t *testing.T) {
	for name, lose := range map[string]func(p *process, g *directory.Group){
		"disk": func(p *process, _ *directory.Group) { p.loseDisk() }, "log": (*process).loseLog,
	} {
		t.Run(name, func(t *testing.T) {
			s := newScenario(t, 4)
			id := s.beginMachine("a", 4, 2, 3)
			s.await("beginning", func() bool { return s.ledger(id).commit > 0 })
			lose(s.at(4), s.truth.Group(id))
			s.host(4).start()
			s.end()
			if g := s.truth.Find("a", directory.Ready); g == nil || g.ID == id {
				t.Errorf("got %s, want a group with another id", directory.Encode(g))
			}
		})
	}
}

func TestReplicaIsRebuiltAfterALoss(t *testing.T) {
	s := newScenario(t, 3)
	id := s.machine("a", 1, 2, 3)
	s.serve()
	for _, lose := range []func(){
		func() { s.at(1).loseDisk() }, func() { s.at(2).loseLog(s.truth.Group(id)) },
	} {
		lose()
		s.wait(5 * second)
		s.awaitRest()
	}
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}
