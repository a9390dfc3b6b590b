package log

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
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
