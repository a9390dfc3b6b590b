package machinesim

import (
	"cmp"
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// scenario is a world that a test drives step by step. All rules are checked meanwhile.
type scenario struct {
	*world
	t *testing.T
}

// newScenario returns a cluster at rest whose first three nodes are the voters of the default
// group.
func newScenario(t *testing.T, nodes int) scenario {
	t.Helper()
	s := scenario{newWorld(options{
		seed: *scenarioSeed, nodes: nodes, voters: 3, zones: 1, snapshotEntries: 20, log: logWriter(),
		isPlain: true,
	}), t}
	s.begin()
	s.check()
	return s
}

func (s scenario) check() {
	s.t.Helper()
	if s.Violation != nil {
		s.t.Fatal(s.Violation)
	}
}

func (s scenario) at(id core.NodeID) *process { return s.host(id).process }

// wait lets time pass.
func (s scenario) wait(span core.Instant) {
	s.t.Helper()
	s.Pass(span)
	s.check()
}

// await lets time pass until a condition holds. It asks after each event.
func (s scenario) await(what string, ok func() bool) {
	s.t.Helper()
	for end := s.Now() + restLimit; !ok(); s.Pass(s.Next() - s.Now()) {
		if s.Now() > end || s.Violation != nil {
			s.t.Fatalf("no %s: %v", what, cmp.Or(s.err(), s.unrest()))
		}
	}
}

// awaitRest lets time pass until the cluster is at rest, without healing it.
func (s scenario) awaitRest() {
	s.t.Helper()
	if !s.Until(restLimit, func() bool { return s.unrest() == nil }) {
		s.t.Fatalf("no rest: %v", cmp.Or(s.err(), s.unrest()))
	}
}

func (s scenario) err() error {
	if s.Violation == nil {
		return nil
	}
	return s.Violation
}

// end heals the world, and checks that it comes to rest.
func (s scenario) end() {
	s.t.Helper()
	s.heal()
	s.rest()
	s.check()
}

// commit repeats a change at the leader of the directory until it is answered, and returns its
// failure.
func (s scenario) commit(c directory.Change) *core.Failure {
	s.t.Helper()
	var reply *core.Reply
	for reply == nil || reply.Err != nil {
		s.await("leader", func() bool { return s.leader(core.DefaultGroup) != nil })
		p := s.leader(core.DefaultGroup)
		reply = nil
		p.Submit(directoryEntry(c), func(r core.Reply) {
			reply = &r
			p.directory() // which becomes the truth
		})
		s.await("reply", func() bool { return reply != nil || !p.IsRunning() })
	}
	return reply.Result.Failure
}

// do commits a change that has to be accepted.
func (s scenario) do(c directory.Change) {
	s.t.Helper()
	if f := s.commit(c); f != nil {
		s.t.Fatalf("%s: %v", directory.Encode(c), f)
	}
}

// creation returns the change that creates a machine. The first node is its seed and its leader.
func (s scenario) creation(name string, on ...core.NodeID) directory.Change {
	seed := s.host(on[0])
	return directory.Change{Op: directory.OpCreate, New: &directory.Group{
		ID: core.GroupID(1000 + s.Rand.IntN(1e6)), Name: name, History: core.History{ID: 1},
		Replicas: slices.Sorted(slices.Values(on)), Leader: seed.id,
		Seed: &directory.Seed{
			Node: seed.id, Disk: seed.diskID, History: seed.history.ID, Install: []byte(install),
		},
	}}
}

// beginMachine begins a creation.
func (s scenario) beginMachine(name string, on ...core.NodeID) core.GroupID {
	s.t.Helper()
	c := s.creation(name, on...)
	s.do(c)
	return c.New.ID
}

// machine creates a machine, and writes to it.
func (s scenario) machine(name string, on ...core.NodeID) core.GroupID {
	s.t.Helper()
	id := s.beginMachine(name, on...)
	s.settle(id)
	s.write(id, on[0])
	return id
}

// settle waits until a group has no operation under way.
func (s scenario) settle(id core.GroupID) {
	s.t.Helper()
	s.await("settled group", func() bool {
		g := s.truth.Group(id)
		return g != nil && isReady(g) && !s.truth.IsMoving() && len(g.Removed) == 0
	})
}

// move plans to move a replica along some nodes.
func (s scenario) move(id core.GroupID, leader core.NodeID, path ...core.NodeID) {
	s.t.Helper()
	c := directory.Change{Op: directory.OpPlan}
	for i, to := range path[1:] {
		c.Moves = append(c.Moves, directory.Move{Group: id, From: path[i], To: to, Leader: leader})
	}
	s.do(c)
}

func (s scenario) drop(id core.GroupID) {
	s.t.Helper()
	s.ledger(id).isCondemned = true
	s.do(directory.Change{Op: directory.OpDrop, Group: id, Exact: true})
}

// serves reports whether a write or a read of a user through a node is carried out within 3 s.
func (s scenario) serves(id core.GroupID, node core.NodeID, user string, isWrite bool) (ok bool) {
	s.t.Helper()
	for end := s.Now() + 3*second; !ok && s.Now() < end; s.wait(20 * millisecond) {
		p := s.at(node)
		if g := p.directory().Group(id); g != nil && isReady(g) {
			p.ask(g, user, isWrite, func() { ok = true })
		}
	}
	return ok
}

// write writes as the first user.
func (s scenario) write(id core.GroupID, through core.NodeID) {
	s.t.Helper()
	if !s.serves(id, through, s.users.names[0], true) {
		s.t.Fatalf("group %d takes no write through node %d", id, through)
	}
}

func (s scenario) wantReplicas(id core.GroupID, want ...core.NodeID) {
	s.t.Helper()
	if g := s.truth.Group(id); g == nil || !isReady(g) || !slices.Equal(g.Replicas, want) {
		s.t.Fatalf("got %s, want a ready group on %v", directory.Encode(g), want)
	}
}

// has reports whether a node has an open replica.
func (s scenario) has(node core.NodeID, g core.GroupID) bool { return s.at(node).policy(g) != nil }
