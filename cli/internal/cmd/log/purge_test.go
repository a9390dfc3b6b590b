package log

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestPurgeFailsForANodeThatTheMachineHasLeft(t *testing.T) {
	list := withFormer([]purgedReplica{
		{Node: 2, keepers: []core.NodeID{1, 2, 3}}, {Node: 3, keepers: []core.NodeID{1, 2, 3}},
	})
	p := purged{Machines: []purgedMachine{{Replicas: list}}}
	if len(list) != 3 || list[2].Node != 1 || p.failures() != 1 {
		t.Errorf("got %+v, want a failure of node 1", list)
	}
}

func TestPurgeNamesOneCommandForAllDeadLearners(t *testing.T) {
	var silent []purgedReplica
	for _, m := range []core.MemberStatus{
		{ID: 2, Role: "voter"}, {ID: 3, Role: "learner"}, {ID: 4, Role: "learner", Alive: true},
		{ID: 5, Role: "learner"},
	} {
		silent = append(silent, describeReplica(&diagnose.Replica{ID: m.ID, Member: &m}))
	}
	moved := withFormer([]purgedReplica{{Node: 6, keepers: []core.NodeID{1, 3, 6}}})
	var b strings.Builder
	purged{Machines: []purgedMachine{{Replicas: silent}, {Replicas: moved}}}.printRemoval(&b)
	if want := "run tidelock cluster remove 1 3 5\n"; !strings.HasSuffix(b.String(), want) {
		t.Errorf("got %q, want %q", &b, want)
	}
}
