package raft_test

import (
	"cmp"
	"flag"
	"math"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the options of a search of the explorer, and runs one as a test.

var searchStates = flag.Int("states", 0, "the number of states of each search; 0: as in its table")

// search describes the executions that the explorer tries.
type search struct {
	name   string
	origin searchOrigin
	causes causeLimits

	withLearner bool // a fourth node begins as a learner
	noDiskIDs   bool // Config.Disk is zero, so votes belong to nodes
	slowSyncs   bool // each sync is an event; otherwise a write is durable at once
	anyOrder    bool // messages arrive in any order; otherwise only late ones are overtaken
	mostLate    int  // the number of messages that may stay in flight during a cause
	mustHeal    bool // the group must heal from each state without messages in flight

	quick, slow searchSize
}

// searchSize is the extent of a search.
type searchSize struct {
	states int // it stops at this many
	depth  int // they must include all states of this many causes
}

// searchVoters is the number of voters with which a group begins.
const searchVoters = 3

// searchOrigin is the state in which a search begins.
type searchOrigin int

const (
	formedByAll searchOrigin = iota // node 1 leads, and all nodes have caught up
	formedByTwo                     // node 1 leads, and node 3 has received no message
	unformed                        // all disks are empty
)

// causeLimits says how often each kind of cause may happen in one execution. The limit of evRead
// is at most mostReads, and that of evLoseDisk at most 1.
type causeLimits [eventKinds]uint8

const unlimited = math.MaxUint8

func (s *search) firstMembership() (m core.Membership) {
	for id := core.NodeID(1); id <= searchVoters; id++ {
		m.Members = append(m.Members, core.Member{ID: id, Role: core.Voter})
	}
	if s.withLearner {
		m.Members = append(m.Members, core.Member{ID: searchVoters + 1, Role: core.Learner})
	}
	return m
}

// run fails the test if a state breaks a rule, or if the search covers less than it is meant to.
func (s *search) run(t *testing.T, size searchSize) {
	x := newExplorer(s, cmp.Or(*searchStates, size.states))
	err := x.explore()
	isComplete := !x.isOver() && x.overflows == 0
	t.Logf("%d states, %d node states, depth %d, complete: %t",
		len(x.edges), len(x.states)-1, x.depth, isComplete)
	if err != nil {
		t.Fatal(err)
	}
	if len(x.edges) < x.mostStates && !isComplete {
		t.Errorf("the search has %d states, want %d; %d messages found no room in the network",
			len(x.edges), x.mostStates, x.overflows)
	}
	if x.depth < size.depth && !isComplete {
		t.Errorf("the search has all states of %d causes, want %d; if a new field of Raft counts "+
			"time, reset it in StopTimers, or else allow more states", x.depth, size.depth)
	}
	for kind, limit := range s.causes {
		if limit > 0 && !x.hadEffect[kind] {
			t.Errorf("the cause %q has never had an effect", eventRules[kind].name)
		}
	}
}
