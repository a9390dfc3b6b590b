package machinesim

import (
	"fmt"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// healingScenario returns a cluster whose replicas move after 10 s of silence.
func healingScenario(t *testing.T, nodes, zones int) scenario {
	s := scenario{newWorld(options{
		seed: *scenarioSeed, nodes: nodes, voters: 3, zones: zones, snapshotEntries: 20,
		log: logWriter(), isPlain: true, replaceAfter: 10 * second,
	}), t}
	s.begin()
	s.check()
	return s
}

// silent returns what the leader reports of a node.
func (s scenario) silent(id core.NodeID) core.SilentNode {
	for _, n := range s.leader(core.DefaultGroup).reconciler.Silent() {
		if n.Node == id {
			return n
		}
	}
	return core.SilentNode{}
}

func (s scenario) wantStuck(id core.NodeID, want ...string) {
	s.t.Helper()
	var got []string
	for _, stuck := range s.silent(id).Stuck {
		got = append(got, stuck.Cause)
	}
	if !slices.Equal(got, want) {
		s.t.Fatalf("got %+v, want the causes %v", s.silent(id), want)
	}
}

// wantSettled is wantReplicas for a group whose move has ended.
func (s scenario) wantSettled(id core.GroupID, want ...core.NodeID) {
	s.t.Helper()
	s.wantReplicas(id, want...)
	if g := s.truth.Group(id); g.IsMoving() {
		s.t.Fatalf("got %s, want a settled group", directory.Encode(g))
	}
}

// resize begins a move to any nodes.
func (s scenario) resize(id core.GroupID, on ...core.NodeID) {
	s.t.Helper()
	s.do(directory.Change{
		Op: directory.OpMove, Group: id, Epoch: s.truth.Group(id).Epoch, Replicas: on, Leader: on[0],
	})
}

func TestHealReportsTheWait(t *testing.T) {
	s := healingScenario(t, 5, 1)
	id := s.machine("a", 4, 1, 2)
	s.host(4).stop()
	s.host(5).stop()
	s.wait(6 * second)
	if n := s.silent(4); n.Replicas != 1 || n.SilentMS < 4000 || n.SilentMS+n.MovesInMS != 10_000 {
		t.Errorf("got %+v", n)
	}
	if n := s.silent(5); n.Node != 0 {
		t.Errorf("got %+v of a node without replicas", n)
	}
	s.wait(7 * second)
	s.wantSettled(id, 1, 2, 3)
	if n := s.silent(4); n.Node != 0 {
		t.Errorf("got %+v after the move", n)
	}
	s.end()
}

func TestHealThatIsOff(t *testing.T) {
	s := newScenario(t, 4)
	id := s.machine("a", 1, 2, 4)
	s.host(4).stop()
	s.wait(30 * second)
	s.wantSettled(id, 1, 2, 4)
	if n := s.silent(4); n.Replicas != 1 || n.MovesInMS != -1 {
		t.Errorf("got %+v", n)
	}
}

func TestHealWaitsAgainUnderANewLeader(t *testing.T) {
	s := healingScenario(t, 5, 1)
	id := s.machine("a", 1, 2, 4)
	s.host(4).stop()
	s.wait(8 * second)
	s.leader(core.DefaultGroup).restart(second)
	s.wait(9 * second)
	s.wantSettled(id, 1, 2, 4)
	s.wait(7 * second)
	s.wantSettled(id, 1, 2, 3)
}

func TestHealAvoidsDrainedAndFullNodes(t *testing.T) {
	s := healingScenario(t, 4, 1)
	id := s.machine("a", 1, 2, 3)
	s.do(directory.Change{Op: directory.OpPlan, Node: 4})
	s.host(3).stop()
	s.wait(15 * second)
	s.wantStuck(3, core.StuckNoNode)
	s.isPlain, s.host(4).space = false, 1000
	s.wait(3 * second)
	s.do(directory.Change{Op: directory.OpCancel, Node: 4})
	s.wait(3 * second)
	s.wantStuck(3, core.StuckNoRoom)
	s.host(4).space = 0
	s.wait(6 * second)
	s.wantSettled(id, 1, 2, 4)
}

func TestHealIgnoresARollingRestart(t *testing.T) {
	s := healingScenario(t, 5, 1)
	id := s.machine("a", 1, 2, 3)
	for _, h := range s.hosts {
		h.restart(8 * second)
		s.wait(10 * second)
	}
	s.end()
	s.wantReplicas(id, 1, 2, 3)
}

func TestHealWaitsForANodeInTheLostZone(t *testing.T) {
	s := healingScenario(t, 5, 3)
	id := s.machine("a", 1, 2, 3)
	s.host(3).stop()
	s.wait(30 * second)
	s.wantReplicas(id, 1, 2, 3)
	s.wantStuck(3, core.StuckZone)
	s.addNode()
	s.wait(10 * second)
	s.wantReplicas(id, 1, 2, 6)
	s.end()
}

func TestHealNeedsAMajority(t *testing.T) {
	s := healingScenario(t, 7, 1)
	one, three, five := s.machine("a", 4), s.machine("b", 3, 4, 5), s.machine("c", 1, 2, 3, 4, 5)
	s.host(4).stop()
	s.host(5).stop()
	s.wait(30 * second)
	s.wantStuck(4, core.StuckNoMajority, core.StuckSingle)
	s.end()
	s.wantReplicas(one, 4)
	s.wantReplicas(three, 3, 4, 5)
	s.wantReplicas(five, 1, 2, 3, 6, 7)
}

func TestHealStopsWhenTheNodeReturns(t *testing.T) {
	s := healingScenario(t, 4, 1)
	for i := range 3 * directory.MaxSmallMoves {
		s.machine(fmt.Sprint("m", i), 1, 2, 3)
	}
	s.host(3).stop()
	join := s.Network.Separate(machineGroups, 4)
	s.await("move", func() bool { return s.truth.IsMoving() })
	s.host(3).start()
	s.wait(2 * second)
	join()
	s.end()
	if n := s.coverage[healedOne]; n == 0 || n > directory.MaxSmallMoves {
		t.Errorf("got %d moves", n)
	}
}

func TestHealOfANodeThatOnlyTheDirectoryMisses(t *testing.T) {
	s := healingScenario(t, 5, 1)
	led, followed := s.machine("a", 4, 1, 2), s.machine("b", 1, 2, 4)
	s.Network.Separate(defaultGroup, 4)
	s.wait(30 * second)
	s.write(led, 1)
	s.write(followed, 1)
	s.end()
}

func TestHealWithOneWayLoss(t *testing.T) {
	for _, drops := range []func(from, to core.NodeID) bool{
		func(from, _ core.NodeID) bool { return from == 3 },
		func(_, to core.NodeID) bool { return to == 3 },
	} {
		s := healingScenario(t, 4, 1)
		id := s.machine("a", 3, 1, 2)
		s.Network.Drops = drops
		s.wait(20 * second)
		s.write(id, 1)
		s.end()
		s.wantReplicas(id, 1, 2, 4)
	}
}

func TestHealOfManyMachines(t *testing.T) {
	s := healingScenario(t, 4, 1)
	for i := range 100 {
		s.beginMachine(fmt.Sprint("m", i), 3, 1, 2)
	}
	s.awaitRest()
	s.host(3).stop()
	s.await("move", func() bool { return s.truth.IsMoving() })
	began := s.Now()
	if !s.Until(15*second, func() bool { return s.silent(3).Replicas == 0 }) {
		t.Fatalf("got %+v: %v", s.silent(3), s.err())
	}
	t.Logf("%d ms", (s.Now()-began)/millisecond)
}

func TestHealKeepsAMajorityWhenItsTargetDies(t *testing.T) {
	for _, role := range []core.Role{core.Learner, core.Voter} {
		s := healingScenario(t, 6, 1)
		id := s.machine("a", 4, 1, 2)
		s.host(4).stop()
		s.await("move", func() bool { return s.truth.IsMoving() })
		target := without(s.truth.Group(id).Replicas, []core.NodeID{1, 2})[0]
		s.await("role", func() bool { return slices.Contains(s.ledger(id).members.With(role), target) })
		s.host(target).stop()
		s.wait(3 * second)
		s.write(id, 1)
		s.wait(15 * second)
		s.wantSettled(id, 1, 2, 5)
		s.end()
	}
}

func TestHealGivesAGrowingMachineAnotherTarget(t *testing.T) {
	s := healingScenario(t, 6, 1)
	id := s.machine("a", 1, 2, 3)
	s.host(5).stop()
	s.resize(id, 1, 2, 3, 4, 5)
	s.wait(15 * second)
	s.wantSettled(id, 1, 2, 3, 4, 6)
	s.end()
}

func TestHealGivesARepairAnotherTarget(t *testing.T) {
	s := healingScenario(t, 6, 1)
	id := s.machine("a", 1, 2, 6)
	s.do(directory.Change{Op: directory.OpPlan, Node: 3}) // drained, so that a learner is chosen
	join := s.Network.Separate(machineGroups, 4, 5)
	s.host(6).stop()
	s.host(6).abandon()
	s.await("repair", func() bool { return s.truth.IsMoving() })
	s.host(4).stop()
	join()
	s.wait(15 * second)
	s.wantSettled(id, 1, 2, 5)
	s.end()
}

func TestHealTurnsBackAMoveThatCannotEnd(t *testing.T) {
	for name, on := range map[string][]core.NodeID{"swap": {1, 2, 3, 4, 6}, "shrink": {1, 2, 5}} {
		t.Run(name, func(t *testing.T) {
			s := healingScenario(t, 6, 1)
			id := s.machine("a", 1, 2, 3, 4, 5)
			dead := on[len(on)-1]
			s.host(dead).stop()
			s.wait(2 * second)
			s.resize(id, on...)
			s.wait(15 * second)
			s.wantSettled(id, without([]core.NodeID{1, 2, 3, 4, 5, 6}, []core.NodeID{dead})...)
			s.end()
		})
	}
}

func TestHealBesideAPlanThatIsStuck(t *testing.T) {
	s := healingScenario(t, 6, 1)
	planned, stalled := s.machine("a", 1, 2, 4), s.machine("b", 1, 2, 3)
	s.host(4).stop()
	s.host(5).stop()
	s.wait(5 * second)
	s.Network.Separate(machineGroups, 6)
	s.do(directory.Change{Op: directory.OpPlan, Node: 6, Moves: []directory.Move{
		{Group: stalled, From: 3, To: 6, Leader: 1}, {Group: planned, From: 2, To: 5, Leader: 1},
	}})
	s.wait(10 * second)
	s.wantSettled(planned, 1, 2, 3)
	s.end()
}

func TestHealKeepsTheLastCopyOnANodeThatReturns(t *testing.T) {
	s := healingScenario(t, 7, 1)
	id := s.machine("a", 4, 5, 6)
	s.host(4).stop()
	s.wait(15 * second)
	s.wantSettled(id, 1, 5, 6)
	s.host(5).stop()
	s.host(6).stop()
	s.wait(5 * second)
	s.host(4).start()
	s.wait(8 * second)
	if !s.has(4, id) {
		t.Error("node 4 has deleted its replica")
	}
	s.end()
}

// The move cannot be cancelled, so it would hold up every drain and rebalance.
func TestHealStallsAMoveWhoseSecondTargetDies(t *testing.T) {
	s := healingScenario(t, 6, 1)
	id := s.machine("a", 1, 2, 3)
	s.host(5).stop()
	s.Network.Separate(machineGroups, 6)
	s.resize(id, 1, 2, 3, 4, 5)
	s.await("another target", func() bool { return slices.Contains(s.truth.Group(id).Replicas, 6) })
	s.host(6).stop()
	s.wait(15 * second)
	if s.truth.IsAdvancing() {
		t.Errorf("got %s, want a stalled move", directory.Encode(s.truth.Group(id)))
	}
}

func TestSwapEndsWhateverHappensToItsLearner(t *testing.T) {
	for name, c := range map[string]struct {
		then func(scenario)
		want []core.NodeID
	}{
		"the voter returns": {func(s scenario) { s.host(4).start() }, []core.NodeID{1, 2, 3}},
		"cancelled": {func(s scenario) {
			s.host(4).start()
			s.do(directory.Change{Op: directory.OpCancel})
		}, []core.NodeID{1, 2, 4}},
		"healing is turned off": {func(s scenario) {
			s.replaceAfter = 0
			s.host(1).restart(second)
			s.host(2).restart(second)
		}, []core.NodeID{1, 2, 3}},
	} {
		t.Run(name, func(t *testing.T) {
			s := healingScenario(t, 4, 1)
			id := s.machine("a", 1, 2, 4)
			s.host(4).stop()
			join := s.Network.Separate(machineGroups, 3)
			s.await("learner", func() bool {
				m, _ := s.ledger(id).members.Find(3)
				return m.Role == core.Learner
			})
			c.then(s)
			s.wait(3 * second)
			join()
			s.wait(10 * second)
			s.wantSettled(id, c.want...)
			if members := s.ledger(id).members; len(members.Members) != len(c.want) {
				t.Errorf("got the members %v", members)
			}
			s.end()
		})
	}
}

// After the repair, From names node 4, although that has never had a vote.
func TestHealReplacesATargetFromBeforeARepair(t *testing.T) {
	for _, c := range []struct{ from, to []core.NodeID }{
		{[]core.NodeID{1, 2, 7}, []core.NodeID{1, 4, 7}},             // the repaired move stalls
		{[]core.NodeID{1, 2, 3, 5, 7}, []core.NodeID{1, 3, 4, 5, 7}}, // From keeps its majority
	} {
		s := healingScenario(t, 7, 1)
		id := s.machine("a", c.from...)
		s.host(4).stop()
		s.resize(id, c.to...)
		s.host(7).stop()
		s.host(7).abandon()
		s.await("repair", func() bool { return !slices.Contains(s.truth.Group(id).Replicas, 7) })
		s.wait(20 * second)
		if g := s.truth.Group(id); g.IsMoving() || slices.Contains(g.Replicas, 4) {
			t.Errorf("got %s", directory.Encode(g))
		}
		s.end()
	}
}
