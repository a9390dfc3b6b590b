package inspect

import (
	"encoding/json"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

const second = int64(1e9)

// clusterForStatus has three healthy voters and a learner.
func clusterForStatus() *connecttest.Cluster {
	members := []core.MemberStatus{{ID: 1, Role: "voter"}, {ID: 2, Role: "voter", Alive: true},
		{ID: 3, Role: "voter", Alive: true}, {ID: 4, Role: "learner", Alive: true}}
	node := func(id core.NodeID, role string, applied core.Index) core.NodeStatus {
		var peers []core.PeerStatus
		for _, m := range members {
			if m.ID != id {
				peers = append(peers, core.PeerStatus{Node: m.ID, HeardMS: 50})
			}
		}
		return core.NodeStatus{Node: id, Cluster: 9, Version: "v", Peers: peers,
			Disk: &core.DiskStatus{State: core.DiskOK, MeanMS: 1},
			Groups: []core.GroupStatus{{Group: 1, Role: role, Term: 3, Leader: 1, CommitIndex: applied,
				AppliedIndex: applied, AppliedTime: int64(applied) * second, LastIndex: applied,
				Members: members}}}
	}
	return &connecttest.Cluster{Nodes: map[string]core.NodeStatus{
		"h:1": node(1, "leader", 20), "h:2": node(2, "follower", 20), "h:3": node(3, "follower", 18),
		"h:4": node(4, "follower", 20),
	}}
}

const endpoints = "1=h:1,2=h:2,3=h:3,4=h:4"

func checkStatus(t *testing.T, got connecttest.Outcome, code exit.Code, lines ...string) {
	t.Helper()
	want := connecttest.Outcome{Code: code, Out: strings.Join(lines, "\n") + "\n"}
	if got != want {
		t.Errorf("got code %d, %q\n%s\nwant code %d\n%s", got.Code, got.Err, got.Out, code, want.Out)
	}
}

func TestHealthyClusterIsAHeadlineAndATable(t *testing.T) {
	checkStatus(t, clusterForStatus().Run(t, NewStatus, "", "status", "--endpoints", endpoints),
		exit.OK,
		"3 voters, tolerates 1 failure; 1 learner",
		"NODE  ROLE                TERM  COMMIT  APPLIED  LAG    CONTACT  PROBLEM",
		"1     leader              3     20      20       0      -        -",
		"2     follower            3     20      20       0      50ms     -",
		"3     follower            3     18      18       2, 2s  50ms     -",
		"4     follower (learner)  3     20      20       0      50ms     -")
}

func TestRowsHaveThePluginsOfTheirNodes(t *testing.T) {
	cluster := clusterForStatus()
	for at, plugins := range map[string][2]string{"h:1": {"wal", "tcp"}, "h:2": {"pebble", "grpc"}} {
		n := cluster.Nodes[at]
		n.Store, n.Transport, n.Dials = plugins[0], plugins[1], []string{"grpc", "tcp"}
		cluster.Nodes[at] = n
	}
	checkStatus(t, cluster.Run(t, NewStatus, "", "status", "--endpoints", endpoints), exit.OK,
		"3 voters, tolerates 1 failure; 1 learner",
		"NODE  ROLE                TERM  COMMIT  APPLIED  LAG    CONTACT  STORE   TRANSPORT  PROBLEM",
		"1     leader              3     20      20       0      -        wal     tcp        -",
		"2     follower            3     20      20       0      50ms     pebble  grpc       -",
		"3     follower            3     18      18       2, 2s  50ms     -       -          -",
		"4     follower (learner)  3     20      20       0      50ms     -       -          -")
}

// withShop is clusterForTest with a machine that has one replica, and with node 4 drained.
func withShop(wanted int) *connecttest.Cluster {
	cluster := clusterForStatus()
	for _, n := range cluster.Nodes {
		n.Groups[0].FeatureLevel = core.LevelDirectory
		n.Groups[0].Members[n.Node-1].FeatureLevel = core.LevelDirectory
	}
	shop := core.GroupStatus{Group: 10, Role: "leader", Term: 1, Leader: 1, LastIndex: 1,
		Members: []core.MemberStatus{{ID: 1, Role: "voter"}}}
	cluster.Value = json.RawMessage(directory.Encode(directory.Census{
		Directory: &directory.Directory{
			Index: 1, Nodes: []directory.Node{{ID: 1}, {ID: 2}, {ID: 3}, {ID: 4, Draining: true}},
			Groups: []*directory.Group{
				{ID: 10, Name: "shop", State: directory.Ready, Replicas: []core.NodeID{1}, Wanted: wanted},
			},
		},
		Nodes: []directory.Holding{
			{Node: 1, Replicas: []directory.Replica{{GroupStatus: shop}}}, {Node: 2}, {Node: 3}, {Node: 4},
		},
	}))
	return cluster
}

func TestMachineThatShouldTolerateAFailureDecidesTheExitCode(t *testing.T) {
	for _, c := range []struct {
		wanted       int
		code         exit.Code
		output, part string
	}{
		{0, exit.OK, "table", "the weakest tolerates 0 failures\n"},
		{3, exit.Unhealthy, "table", "\ndo not stop a voter; no failure is tolerated: machine shop\n"},
		{3, exit.Unhealthy, "json", `"fragile":["shop"]`},
		{3, exit.Unhealthy, "json", `{"healthy":true`},
	} {
		cluster := withShop(c.wanted)
		got := cluster.Run(t, NewStatus, "", "status", "--endpoints", endpoints, "--output", c.output)
		if got.Code != c.code || !strings.Contains(got.Out, c.part) {
			t.Errorf("%d wanted replicas: got %+v, want code %d and %q", c.wanted, got, c.code, c.part)
		}
	}
}

func TestDrainIsShown(t *testing.T) {
	for output, want := range map[string]string{
		"table": "\n4     drained follower (learner) ", "json": `"member":"learner","drained":true`,
	} {
		got := withShop(0).Run(t, NewStatus, "", "status", "--endpoints", endpoints, "--output", output)
		if !strings.Contains(got.Out, want) || strings.Count(got.Out, "drained") != 1 {
			t.Errorf("got %+v, want %q", got, want)
		}
	}
}

func TestAnotherClusterThanTheNamedOneGetsNoVerdict(t *testing.T) {
	cluster := clusterForStatus()
	for endpoint, n := range cluster.Nodes {
		n.Cluster, n.ClusterName = core.ClusterIDOf("staging"), "staging"
		cluster.Nodes[endpoint] = n
	}
	for name, want := range map[string]exit.Code{"staging": exit.OK, "prod": exit.Unavailable} {
		got := cluster.Run(t, NewStatus, "", "status", "--endpoints", endpoints, "--cluster", name)
		if got.Code != want || strings.Contains(got.Out, "staging") != (want != exit.OK) {
			t.Errorf("--cluster %s: got %+v, want code %d", name, got, want)
		}
	}
}

func TestUnreachableAndQuarantinedNodesAreRows(t *testing.T) {
	cluster := clusterForStatus()
	delete(cluster.Nodes, "h:2")
	cluster.Nodes["h:1"].Groups[0].Members[1].Alive = false
	cluster.Nodes["h:3"].Groups[0].Quarantined = &core.Quarantine{Index: 18}
	got := cluster.Run(t, NewStatus, "", "status", "--endpoints", endpoints)
	checkStatus(t, got, exit.Unhealthy,
		"3 voters, 2 answer, tolerates 0 failures; 1 learner",
		"NODE  ROLE                TERM  COMMIT  APPLIED  LAG    CONTACT  PROBLEM",
		"1     leader              3     20      20       0      -        -",
		"2     unreachable         -     -       -        -      -        down: dial h:2: connection "+
			"refused",
		"3     follower            3     18      18       2, 2s  50ms     quarantined",
		"4     follower (learner)  3     20      20       0      50ms     -",
		"do not stop a voter; no failure is tolerated: machine default",
		"see tidelock cluster why for details")
	for line := range strings.Lines(got.Out) {
		if n := len([]rune(line)); n > maxColumns+1 {
			t.Errorf("%d columns: %s", n, line)
		}
	}
}

// TestJointMembershipIsShown replaces node 3 by node 4.
func TestJointMembershipIsShown(t *testing.T) {
	cluster := clusterForStatus()
	members := cluster.Nodes["h:1"].Groups[0].Members
	members[0].Outgoing, members[1].Outgoing, members[2].Outgoing = true, true, true
	members[2].Role, members[3].Role = "outgoing", "voter"
	checkStatus(t, cluster.Run(t, NewStatus, "", "status", "--endpoints", endpoints), exit.OK,
		"the voters are changing from 1,2,3 to 1,2,4, tolerates 1 failure",
		"NODE  ROLE                          TERM  COMMIT  APPLIED  LAG    CONTACT  PROBLEM",
		"1     leader (old and new voter)    3     20      20       0      -        -",
		"2     follower (old and new voter)  3     20      20       0      50ms     -",
		"3     follower (outgoing)           3     18      18       2, 2s  50ms     change_pending",
		"4     follower                      3     20      20       0      50ms     change_pending",
		"see tidelock cluster why for details")
	got := cluster.Run(t, NewStatus, "", "status", "--output", "json", "--endpoints", endpoints)
	for _, want := range []string{
		`"voters":3,"majority":2,"spare":1,"outgoing":{"voters":3,"majority":2}`,
		`"member":"outgoing","outgoing":true`, `"member":"voter","term"`,
	} {
		if !strings.Contains(got.Out, want) {
			t.Errorf("got %s\nwant %s in it", got.Out, want)
		}
	}
}

func TestWideRowsAreCut(t *testing.T) {
	cluster := clusterForStatus()
	delete(cluster.Nodes, "h:2")
	cluster.Nodes["h:1"].Groups[0].Members[1].Alive = false
	got := cluster.Run(t, NewStatus, "", "status", "--endpoints",
		"1=h:1,2="+strings.Repeat("host.", 20)+"org:1,3=h:3,4=h:4")
	longest := 0
	for line := range strings.Lines(got.Out) {
		longest = max(longest, len([]rune(line))-1)
	}
	if longest != maxColumns || !strings.Contains(got.Out, "…\n") {
		t.Errorf("%d columns:\n%s", longest, got.Out)
	}
}

func TestStatusNobodyAnswers(t *testing.T) {
	got := new(connecttest.Cluster).Run(t, NewStatus, "", "status", "--endpoints", "h:9")
	checkStatus(t, got, exit.Unavailable, "no node answers at h:9",
		"NODE  ROLE         TERM  COMMIT  APPLIED  LAG  CONTACT  PROBLEM",
		"-     unreachable  -     -       -        -    -        dial h:9: connection refused",
		"see tidelock cluster why for details")
}

func TestJSONIsWhatIsDocumented(t *testing.T) {
	got := clusterForStatus().Run(t, NewStatus, "", "status", "--output", "json", "--endpoints",
		endpoints)
	var s diagnose.Overview
	if err := json.Unmarshal([]byte(got.Out), &s); err != nil || got.Code != exit.OK {
		t.Fatal(err, got)
	}
	first := `{"healthy":true,"headline":"3 voters, tolerates 1 failure; 1 learner","leader":1,` +
		`"voters":3,"majority":2,"spare":1,"commit_index":20,"nodes":[{"node":1,"endpoint":"h:1",` +
		`"role":"leader","member":"voter","term":3,"commit_index":20,"applied_index":20,` +
		`"lag_entries":0,"lag_ms":0,"contact_ms":-1,"problems":[]},`
	if !strings.HasPrefix(got.Out, first) || len(s.Nodes) != 4 || s.Nodes[2].LagMS != 2000 ||
		s.Nodes[2].ContactMS != 50 {
		t.Errorf("got %s\nwant %s", got.Out, first)
	}
}

func TestWaitingNodesHaveARowEach(t *testing.T) {
	cluster := &connecttest.Cluster{Nodes: map[string]core.NodeStatus{}}
	for _, host := range []string{"a", "b"} {
		cluster.Nodes[host+":1"] = core.NodeStatus{Unreached: "it waits",
			Discovery: &core.DiscoveryStatus{
				DiscoveredNode: core.DiscoveredNode{State: core.DiscoveryWaiting, Addr: core.Addr(host + ":2")},
			}}
	}
	checkStatus(t, cluster.Run(t, NewStatus, "", "status", "--endpoints", "a:1,b:1"), exit.Unhealthy,
		"2 nodes wait without data, and no member answers",
		"NODE  ROLE     TERM  COMMIT  APPLIED  LAG  CONTACT  PROBLEM",
		"-     waiting  -     -       -        -    -        waiting: a:1 has no data",
		"-     waiting  -     -       -        -    -        waiting: b:1 has no data",
		"see tidelock cluster why for details")
}
