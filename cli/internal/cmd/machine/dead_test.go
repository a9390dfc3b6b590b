package machine

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestTableLeavesOutDeadLearnersWithoutReplicas(t *testing.T) {
	silent := func(id core.NodeID, isLearner bool) replica {
		return replica{Node: id, Role: "unreachable", isLearner: isLearner, Down: true}
	}
	all := list{
		{Name: core.DefaultMachine, Replicas: []core.NodeID{1, 2, 3, 4}, Nodes: []replica{
			silent(1, true), silent(2, true), silent(3, false), {Node: 4, isLearner: true},
		}},
		{Name: "shop", State: "ready", Replicas: []core.NodeID{2}},
	}
	all[0].dead = all.deadLearners(func(id core.NodeID) bool { return id == 4 })
	var b strings.Builder
	err := listing{all: all, shown: all, hasSilent: true}.Text(&b)
	if got := b.String(); err != nil || !strings.Contains(got, " 2,3,4 ") ||
		strings.Contains(got, "node 1") || !strings.Contains(got, "node 2 is down") {
		t.Errorf("got %s, %v", got, err)
	}
}
