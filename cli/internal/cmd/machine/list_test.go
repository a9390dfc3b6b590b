package machine

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

func TestListShowsNodesThatTakeNoReplicas(t *testing.T) {
	all := list{{Name: core.DefaultMachine, Nodes: []replica{{Node: 1}, {Node: 2}, {Node: 3}}}}
	all[0].add(replica{Node: 4}, &core.GroupStatus{Machine: "no script yet"})
	all.markNodes(&directory.Directory{
		Nodes: []directory.Node{{ID: 1}, {ID: 2, Down: true}, {ID: 3, Draining: true}},
	}, func(id core.NodeID) bool { return id != 2 })
	var out strings.Builder
	want := "-\nnode 2 is down\nnode 3 is drained,"
	err := all.selected(diagnose.Selection{}).Text(&out)
	if err != nil || !strings.Contains(out.String(), want) {
		t.Errorf("got %q, %v", out.String(), err)
	}
}

func TestMachineIsNotLeaderlessWhileARunningReplicaIsMissing(t *testing.T) {
	d := &directory.Directory{
		Nodes:  []directory.Node{{ID: 1}},
		Groups: []*directory.Group{{Name: "a", State: directory.Ready, Replicas: []core.NodeID{1}}},
	}
	holdings := []directory.Holding{{Node: 1, Error: "busy"}}
	for runs, want := range map[bool]string{true: "unknown", false: "leaderless"} {
		got := machinesOf(d, holdings, func(core.NodeID) bool { return runs })[0].State
		if got != want {
			t.Errorf("node runs: %v: got %s, want %s", runs, got, want)
		}
	}
}

func TestDefaultIsReadyIfOnlyItsFollowersHearTheLeader(t *testing.T) {
	m := defaultOf(diagnose.NewView([]diagnose.Node{{ID: 2, Status: &core.NodeStatus{
		Node: 2, Peers: []core.PeerStatus{{Node: 1, HeardMS: 10}},
		Groups: []core.GroupStatus{{Group: core.DefaultGroup, Role: "follower", Term: 1, Leader: 1}},
	}}}))
	if m.State != "ready" || m.Leader != 1 {
		t.Errorf("got %+v, want ready with leader 1", m)
	}
}

func TestStalledReplicaHasANote(t *testing.T) {
	var m machine
	m.add(replica{Node: 3}, &core.GroupStatus{Role: "follower", Stalled: core.StalledMemory})
	if got := m.Nodes[0].Note; got != "stalled for memory" {
		t.Errorf("got %q", got)
	}
}
