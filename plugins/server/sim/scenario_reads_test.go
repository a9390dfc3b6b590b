package sim

import (
	"encoding/json"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
)

// trip is the latency of every message after stage.settle.
const trip = Millisecond

// settle makes host 1 the leader, and waits until the disks of all voters count. From then on, only
// messages take time.
func (s *stage) settle() {
	s.Helper()
	s.run(2 * Second)
	if s.leader().ID != 1 {
		s.asks(core.RequestTransfer, core.Transfer{To: 1})
	}
	s.put("a", 1)
	s.w.Net.Delay = func() core.Instant { return trip }
	for _, h := range s.w.Hosts {
		h.Takes = func(node.Worker) core.Instant { return 0 }
	}
	s.run(Second)
}

// trips returns the one-way trips between hosts that a query takes.
func (s *stage) trips(op *Operation) int {
	s.Helper()
	s.equal("fate of the query", s.fate(op), Acked)
	return int((op.Return - op.Call) / trip)
}

// readTrips returns the trips of the fastest of three reads, as one may wait for a probe.
func (s *stage) readTrips(id core.NodeID) int {
	s.Helper()
	read := func() int { return s.trips(s.query(id, core.Linearizable, "a")) }
	return min(read(), read(), read())
}

func (s *stage) demote(id core.NodeID) {
	s.Helper()
	s.asks(core.RequestChange, core.Change{Steps: []core.ChangeStep{
		{Op: core.ChangeDemote, Node: id}}})
	s.run(Second)
}

// enterJoint makes host 1 append a joint membership, which stays uncommitted because the disks of
// the other hosts stall for a span.
func (s *stage) enterJoint(span core.Instant, steps ...core.ChangeStep) {
	s.Helper()
	for _, h := range s.w.Hosts[1:] {
		h.stalled = s.w.now + span
	}
	data, err := json.Marshal(core.Change{Steps: steps, Force: true})
	s.ok(err)
	leader := s.w.Host(1)
	leader.Submit(core.Request{Group: core.DefaultGroup, Kind: core.RequestChange, Data: data,
		Caller: caller(func(core.Reply) {})})
	s.until("joint membership", func() bool { return leader.Status().Members[0].Outgoing })
}

func TestFollowerReadTrips(t *testing.T) {
	for name, c := range map[string]struct {
		nodes   int
		learner core.NodeID
		older   uint64
		want    int
	}{
		"two voters":       {nodes: 2, want: 2},
		"three voters":     {nodes: 3, want: 2},
		"four voters":      {nodes: 4, want: 4},
		"five voters":      {nodes: 5, want: 4},
		"learner":          {nodes: 4, learner: 2, want: 4},
		"beside a learner": {nodes: 4, learner: 4, want: 2},
		"older leader":     {nodes: 3, older: 1 << 1, want: 4},
		"older follower":   {nodes: 3, older: 1 << 2, want: 4},
		"older third":      {nodes: 3, older: 1 << 3, want: 2},
	} {
		t.Run(name, func(t *testing.T) {
			staged(t, Options{Nodes: c.nodes, Votes: VotesOfDisks}, 2, func(s *stage) {
				s.w.Net.older = c.older
				s.settle()
				if c.learner != 0 {
					s.demote(c.learner)
				}
				s.equal("trips", s.readTrips(2), c.want)
			})
		})
	}
}

// TestFollowerReadInJointMembership reads between the voters 1, 2, 3 and the voters 1, 2, 4.
func TestFollowerReadInJointMembership(t *testing.T) {
	staged(t, Options{Nodes: 4, Votes: VotesOfDisks}, 2, func(s *stage) {
		s.settle()
		s.demote(4)
		s.enterJoint(Second/5, core.ChangeStep{Op: core.ChangeDemote, Node: 3},
			core.ChangeStep{Op: core.ChangePromote, Node: 4})
		s.equal("trips of a voter in both sets", s.readTrips(2), 2)
		s.equal("trips of the outgoing voter", s.readTrips(3), 4)
		s.equal("trips of the incoming voter", s.readTrips(4), 4)
	})
}

// TestFollowerReadBesideSlowLeader reads an entry that was committed without the leader's disk.
func TestFollowerReadBesideSlowLeader(t *testing.T) {
	staged(t, Options{Votes: VotesOfDisks}, 4, func(s *stage) {
		s.settle()
		s.w.Host(1).stalled = s.w.now + Second/10
		s.send(1, "put", "a", 2)
		s.run(3 * trip)
		if n := s.trips(s.query(2, core.Linearizable, "a")); n > 4 {
			s.Fatalf("got %d trips, want 2, and at most 2 for a probe", n)
		}
	})
}

// TestFollowerReadRenewsBound: after a read has asked the leader, bounded reads need not.
func TestFollowerReadRenewsBound(t *testing.T) {
	staged(t, Options{Votes: VotesOfDisks}, 4, func(s *stage) {
		s.settle()
		s.readTrips(2)
		s.equal("trips", s.trips(s.ask(&Operation{Host: 2, Name: "get", Args: []any{"a"},
			Query: true, Level: core.Bounded, MaxStale: trip})), 0)
	})
}

// depose lets some hosts elect a leader and overwrite a value, while host 1 is suspended. Then
// host 1 still acts as the leader, and reaches only host 2.
func (s *stage) depose(electors ...core.NodeID) {
	s.Helper()
	const span = 5 * Second
	end := s.w.now + span
	s.w.Host(1).Clock.suspend(s.w.now, span)
	s.pause(1, span)
	s.part(electors)
	s.leaderAmong(electors...)
	s.put("a", 2)
	s.run(end - s.w.now - trip)
	s.part(ids(1, 2))
}

// deposeAndWipe deposes host 1 with the vote of host 2, which then loses its disk.
func (s *stage) deposeAndWipe() {
	s.Helper()
	s.depose(2, 3)
	s.kill(2)
	s.w.Host(2).Wipe()
	s.start(2)
}

// TestDeposedLeaderConfirmsNoRead reads at host 2, which follows the deposed leader 1.
func TestDeposedLeaderConfirmsNoRead(t *testing.T) {
	unheard := func(s *stage) {
		s.deposeAndWipe()
		s.w.Net.Hold = func(m *core.Message) bool { return m.Kind == core.MsgAppendReply }
	}
	for name, c := range map[string]struct {
		nodes  int
		depose func(*stage)
	}{
		"five voters":      {5, func(s *stage) { s.depose(3, 4, 5) }},
		"learner":          {4, func(s *stage) { s.demote(2); s.depose(3, 4) }},
		"known new disk":   {3, (*stage).deposeAndWipe},
		"unheard new disk": {3, unheard},
		"older node":       {3, func(s *stage) { s.w.Net.older = 1 << 2; unheard(s) }},
		"outdated joint membership": {5, func(s *stage) {
			s.w.Net.Hold = func(m *core.Message) bool { return len(m.Entries) > 0 && m.To != 2 }
			s.enterJoint(0, core.ChangeStep{Op: core.ChangeDemote, Node: 4},
				core.ChangeStep{Op: core.ChangeDemote, Node: 5})
			s.w.Net.Hold = nil
			s.depose(3, 4, 5)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			staged(t, Options{Nodes: c.nodes, Votes: VotesOfDisks}, 2, func(s *stage) {
				s.settle()
				c.depose(s)
				for range 2 { // the second request comes from a log that has caught up
					s.until("follower of host 1", func() bool { return s.w.Host(2).Status().Leader == 1 })
					op := s.query(2, core.Linearizable, "a")
					s.run(20 * trip)
					s.equal("role of host 1", s.w.Host(1).Status().Role, "leader")
					s.equal("fate of the query", op.Fate, Pending)
					s.kill(2)
					s.start(2)
				}
			})
		})
	}
}
