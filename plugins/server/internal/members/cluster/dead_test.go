package cluster

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestOnlySilentLearnersWithoutReplicasAreDead(t *testing.T) {
	type ids = []core.NodeID
	members := []core.MemberStatus{
		{ID: 1, Role: "voter"},
		{ID: 2, Role: "learner", Outgoing: true},
		{ID: 3, Role: "joining"},
		{ID: 4, Role: "learner"},              // it has a replica
		{ID: 5, Role: "learner"},              // a drop waits for it
		{ID: 6, Role: "learner"},              // it answers the leader
		{ID: 7, Role: "learner", Alive: true}, // likewise, and is not announced yet
		{ID: 8, Role: "learner"},              // discovery finds it
		{ID: 9, Role: "learner"},              // its replicas have moved
		{ID: 10, Role: "learner"},             // it has never announced itself
		{ID: 11, Role: "learner"},             // this node, which cannot reach its own address
	}
	d := &directory.Directory{Groups: []*directory.Group{
		{State: directory.Ready, Holders: ids{4}, Removed: []directory.Removal{{Node: 9}}},
		{State: directory.Dropped, Settled: 1, Replicas: ids{5}, Removed: []directory.Removal{{Node: 5}}},
		{
			State: directory.Dropped, Settled: 1, Replicas: ids{1, 6, 9},
			Removed: []directory.Removal{{Node: 9}},
		},
	}}
	for _, id := range (ids{1, 2, 3, 4, 5, 6, 8, 9}) {
		d.Nodes = append(d.Nodes, directory.Node{ID: id, Down: id != 6})
	}
	present, dead := splitMembers(11, members, d, ids{1, 2, 3, 4, 5, 6, 7, 9, 10, 11})
	if !slices.Equal(dead, ids{9, 10}) || len(present) != 9 {
		t.Errorf("got %v present, and %v dead", present, dead)
	}
	if _, dead := splitMembers(11, members, d, nil); dead != nil {
		t.Errorf("without discovery: got %v dead", dead)
	}
}

func TestFormerReplicasAreKeptUntilTheyAreDeleted(t *testing.T) {
	d := &directory.Directory{
		Nodes: []directory.Node{{ID: 1}, {ID: 2}, {ID: 3}},
		Groups: []*directory.Group{
			{ID: 10, Holders: []core.NodeID{3, 4}, Removed: []directory.Removal{{Node: 1}}},
		},
	}
	if got := keepersIn(d, 10); !slices.Equal(got, []core.NodeID{1, 3}) {
		t.Errorf("got %v, want [1 3]", got)
	}
}
