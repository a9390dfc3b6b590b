package machine

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestTableLeavesOutDeadLearnersWithoutReplicas(t *testing.T) {
	silent := func(id core.NodeID, note string) replica {
		return replica{Node: id, Role: "unreachable", Note: note, Down: true}
	}
	all := list{
		{Name: core.DefaultMachine, Replicas: []core.NodeID{1, 2, 3, 4}, Nodes: []replica{
			silent(1, "learner"), silent(2, "learner"), silent(3, ""), {Node: 4, Note: "learner"},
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
