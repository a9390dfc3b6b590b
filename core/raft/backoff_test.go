package raft_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// failElection lets node 1 time out and win the pre-vote, and drops its requests for votes. It
// returns the ticks that the timeout took.
func (x *trial) failElection() (ticks int) {
	for ; x.r(1).Role() != raft.PreCandidate; ticks++ {
		x.do(1, (*raft.Raft).Tick)
	}
	x.hear(1, 2)
	x.hear(2, 1)
	x.take(1, 2)
	x.take(1, 3)
	return ticks
}

// The first retry, as after a split vote, is not delayed.
func TestTimeoutDoublesWithEachFailedElection(t *testing.T) {
	const timeout = 10
	for priority := range 3 {
		x := newEmptyTrial(t, 3, 0, raft.Config{ElectionTicks: timeout, Priority: priority})
		for i, factor := range []int{1, 1, 2, 4, 8, 16, 16} {
			lo, hi := factor*(1+priority)*timeout, factor*(2+priority)*timeout
			if got := x.failElection(); got < lo || got >= hi {
				t.Errorf("priority %d, election %d: got %d ticks, want %d to %d", priority, i+1, got, lo, hi)
			}
		}
	}
}

func TestLeaderEndsTheBackOff(t *testing.T) {
	const timeout = 10
	x := newEmptyTrial(t, 3, 0, raft.Config{ElectionTicks: timeout})
	for range 4 {
		x.failElection()
	}
	x.goesOn(1, 2, 3)
	x.isolate(1, true)
	x.isolate(2, true)
	x.pass(2 * timeout)
	for id := core.NodeID(1); id <= 3; id++ {
		if leader := x.r(id).Leader(); leader != 0 {
			t.Errorf("node %d still names node %d as its leader", id, leader)
		}
	}
}

func TestSuccessorWaitsForSlowVotes(t *testing.T) {
	const timeout = 10
	x := newTrial(t, 3, 0, raft.Config{ElectionTicks: timeout})
	x.ok(x.HandOver(x.Node(1), 2))
	x.hear(1, 2)
	for range 10 * timeout {
		x.do(2, (*raft.Raft).Tick)
	}
	x.hear(2, 3)
	x.hear(3, 2)
	if x.leader() != 2 {
		t.Errorf("node 2 is a %v, want the leader", x.r(2).Role())
	}
}
