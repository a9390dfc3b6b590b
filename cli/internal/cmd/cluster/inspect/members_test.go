package inspect

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
)

func node(id, leader core.NodeID, role string, members ...core.MemberStatus) core.NodeStatus {
	return core.NodeStatus{Node: id, Groups: []core.GroupStatus{
		{Group: core.DefaultGroup, Role: role, Term: 7, Leader: leader, Members: members},
	}}
}

func TestMembersAreTheLeaders(t *testing.T) {
	one, two := core.MemberStatus{ID: 1, Role: "voter", Addr: "h:9001"},
		core.MemberStatus{ID: 2, Role: "joining", Addr: "h:9002"}
	known := two
	known.State, known.Match, known.Alive = "replicating", 41, true
	cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{
		"h:2": node(2, 1, "follower", one, two), "h:1": node(1, 1, "leader", one, known),
		"h:4": node(4, 4, "leader",
			core.MemberStatus{ID: 4, Role: "voter", Outgoing: true, Addr: "h:9004"},
			core.MemberStatus{ID: 5, Role: "outgoing", Outgoing: true, Addr: "h:9005",
				State: "replicating", Match: 41, Alive: true}),
	}}
	for _, c := range []struct {
		words []string
		want  connecttest.Outcome
	}{
		{[]string{"--endpoints", "h:2,h:3,h:1"}, connecttest.Outcome{Out: "node 1 leads in term 7\n" +
			"NODE  ROLE     STATE        MATCH  ANSWERS  ADDRESS\n" +
			"1     voter    leader       -      yes      h:9001\n" +
			"2     joining  replicating  41     yes      h:9002\n"}},
		{[]string{"--endpoints", "h:2"}, connecttest.Outcome{
			Out: "as known to node 2; only the leader knows who answers, and that is node 1: add it to " +
				"--endpoints\n" +
				"NODE  ROLE     STATE  MATCH  ANSWERS  ADDRESS\n" +
				"1     voter    -      -      -        h:9001\n" +
				"2     joining  -      -      -        h:9002\n"}},
		{[]string{"--endpoints", "h:2", "--output", "json"}, connecttest.Outcome{
			Out: `{"node":2,"leader":1,"term":7,"members":[{"id":1,"addr":"h:9001","role":"voter"},` +
				`{"id":2,"addr":"h:9002","role":"joining"}]}` + "\n"}},
		{[]string{"--endpoints", "h:4"}, connecttest.Outcome{Out: "node 4 leads in term 7\n" +
			"NODE  ROLE               STATE        MATCH  ANSWERS  ADDRESS\n" +
			"4     voter (stays one)  leader       -      yes      h:9004\n" +
			"5     outgoing           replicating  41     yes      h:9005\n"}},
		{[]string{"--endpoints", "h:3"}, connecttest.Outcome{Code: exit.Unavailable,
			Out: `{"error":"unavailable","message":"client: no endpoint could answer in time: ` +
				`dial h:3: connection refused"}` + "\n"}},
	} {
		got := cluster.Run(t, NewMembers, "", append([]string{"members"}, c.words...)...)
		if got != c.want {
			t.Errorf("%v: got %+v, want %+v", c.words, got, c.want)
		}
	}
}

func TestDrainedNodeIsNoSpareForNamedMachines(t *testing.T) {
	leader := node(1, 1, "leader", core.MemberStatus{ID: 1, Role: "voter"},
		core.MemberStatus{ID: 4, Role: "learner", Addr: "h:9004"})
	leader.Discovery = &core.DiscoveryStatus{Successors: map[core.NodeID]core.NodeID{1: 4}}
	cluster := &connecttest.Cluster{
		Nodes: map[string]core.NodeStatus{"h:1": leader},
		Value: json.RawMessage(`{"nodes":[{"id":1,"draining":true},{"id":4,"draining":true}]}`),
	}
	for output, want := range map[string]string{
		"json":  `"successors":{"1":4},"drained_spares":[4]}` + "\n",
		"table": "h:9004   1 (drained: not for named machines)\n",
	} {
		got := cluster.Run(t, NewMembers, "", "members", "--endpoints", "h:1", "--output", output)
		if !strings.HasSuffix(got.Out, want) {
			t.Errorf("got %+v, want the end %q", got, want)
		}
	}
	cluster.Value = json.RawMessage(`[]`)
	got := cluster.Run(t, NewMembers, "", "members", "--endpoints", "h:1")
	if got.Code != 0 || !strings.Contains(got.Out, "h:9004") || !strings.Contains(got.Err, "drained") {
		t.Errorf("without the directory: got %+v", got)
	}
}

func TestSparesAreShownWithTheVotersThatTheyWouldReplace(t *testing.T) {
	var members []core.MemberStatus
	for i, role := range []string{"voter", "voter", "voter", "learner", "learner", "learner"} {
		members = append(members,
			core.MemberStatus{ID: core.NodeID(i + 1), Role: role, Addr: "h:9001", Alive: true})
	}
	leader := node(1, 1, "leader", members...)
	leader.Discovery = &core.DiscoveryStatus{Successors: map[core.NodeID]core.NodeID{1: 4, 2: 5, 3: 4}}
	cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{"h:1": leader}}
	for output, want := range map[string]string{
		"json": `}],"successors":{"1":4,"2":5,"3":4}}` + "\n",
		"table": "NODE  ROLE     STATE   MATCH  ANSWERS  ADDRESS  SPARE FOR\n" +
			"1     voter    leader  -      yes      h:9001   -\n" +
			"2     voter    -       -      yes      h:9001   -\n" +
			"3     voter    -       -      yes      h:9001   -\n" +
			"4     learner  -       -      yes      h:9001   1,3\n" +
			"5     learner  -       -      yes      h:9001   2\n" +
			"6     learner  -       -      yes      h:9001   -\n",
	} {
		got := cluster.Run(t, NewMembers, "", "members", "--endpoints", "h:1", "--output", output)
		if !strings.HasSuffix(got.Out, want) {
			t.Errorf("got %+v, want the end %q", got, want)
		}
	}
}

func TestAddressesLackTheTransportFromBeforeASwap(t *testing.T) {
	leader := node(1, 1, "leader", core.MemberStatus{ID: 1, Addr: "grpc://h:9001"},
		core.MemberStatus{ID: 2, Addr: "bus://h:9002"})
	leader.Transport, leader.Dials = "tcp,bus", []string{"grpc"}
	cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{"h:1": leader}}
	got := cluster.Run(t, NewMembers, "", "members", "--endpoints", "h:1").Out
	if !strings.Contains(got, " h:9001\n") || !strings.Contains(got, " bus://h:9002\n") {
		t.Errorf("got %s", got)
	}
}
