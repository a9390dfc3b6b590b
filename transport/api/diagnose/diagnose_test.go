package diagnose

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// healthyNodes returns the answers of a healthy cluster of three nodes with leader 1.
func healthyNodes() []Node {
	var nodes []Node
	for id := core.NodeID(1); id <= 3; id++ {
		g := core.GroupStatus{Group: 1, Role: "follower", Term: 4, Leader: 1, CommitIndex: 50,
			AppliedIndex: 50, AppliedTime: 1e9, LastIndex: 50, Digest: 77}
		if id == 1 {
			g.Role = "leader"
		}
		status := core.NodeStatus{Node: id, Cluster: 9, Version: "1", Time: 1,
			Disk: &core.DiskStatus{State: core.DiskOK, FreeBytes: 1 << 40, SizeBytes: 1 << 41}}
		for peer := core.NodeID(1); peer <= 3; peer++ {
			g.Members = append(g.Members, core.MemberStatus{
				ID: peer, Role: "voter", Addr: core.Addr(fmt.Sprintf("h:%d", peer)),
				Alive: id == 1 && peer != 1,
			})
			if peer != id {
				status.Peers = append(status.Peers, core.PeerStatus{Node: peer, HeardMS: 10})
			}
		}
		status.Groups = []core.GroupStatus{g}
		nodes = append(nodes, Node{Endpoint: fmt.Sprint("e:", id), ID: id, Status: &status})
	}
	return nodes
}

// silent removes the answer of a node.
func silent(nodes []Node, id core.NodeID) {
	nodes[id-1] = Node{Endpoint: fmt.Sprint("e:", id), ID: id, Err: errors.New("gone"), Error: "gone"}
	if id != 1 && nodes[0].Status != nil {
		nodes[0].Status.Groups[0].Members[id-1].Alive = false
	}
	notHeard(nodes, id)
}

// notHeard makes all nodes report that they do not hear a node.
func notHeard(nodes []Node, id core.NodeID) {
	for _, n := range nodes {
		for i := 0; n.Status != nil && i < len(n.Status.Peers); i++ {
			if n.Status.Peers[i].Node == id {
				n.Status.Peers[i].HeardMS = 9000
			}
		}
	}
}

func TestHealthyWorldHasNoFindings(t *testing.T) {
	v := NewView(healthyNodes())
	if f := v.checkedFindings(); len(f) > 0 || v.Summary() != "3 voters, tolerates 1 "+
		"failure" || v.Tolerance() != 1 {
		t.Errorf("got %+v, %s", f, v.Summary())
	}
}

// joint makes node 4 replace node 3, so that the voter sets are {1,2,4} and {1,2,3}.
func joint(w []Node) []Node {
	four := Node{Endpoint: "e:4", ID: 4, Status: &core.NodeStatus{Node: 4, Cluster: 9, Version: "1",
		Time: 1, Groups: []core.GroupStatus{*groupOf(&w[1])}}}
	w = append(w, four)
	for i := range w {
		g := groupOf(&w[i])
		g.Members = slices.Clone(g.Members)
		for j := range g.Members {
			g.Members[j].Outgoing = true
		}
		g.Members[2].Role = "outgoing"
		g.Members = append(g.Members, core.MemberStatus{ID: 4, Role: "voter", Addr: "h:4", Alive: i == 0})
		if i != 3 {
			w[i].Status.Peers = append(w[i].Status.Peers, core.PeerStatus{Node: 4, HeardMS: 10})
		}
	}
	w[3].Status.Peers = []core.PeerStatus{{Node: 1, HeardMS: 10}}
	return w
}

// TestBothHalvesOfAJointMembershipCount removes answers of voters in either set.
func TestBothHalvesOfAJointMembershipCount(t *testing.T) {
	for name, c := range map[string]struct {
		silent   []core.NodeID
		headline string
		spare    int
		first    string // finding
		text     string // in it
	}{
		"nobody": {nil, "1,2,3 to 1,2,4, tolerates 1 failure", 1, "change_pending",
			"3 of the 3 old voters (nodes 1, 2 and 3) answer, and 2 are needed"},
		"one that goes": {[]core.NodeID{3}, "1,2,3 (no answer from 3) to 1,2,4, tolerates 0 failures", 0,
			"down", "[3]"},
		"one that comes": {[]core.NodeID{4}, "1,2,3 to 1,2,4 (no answer from 4), tolerates 0 failures", 0,
			"down", "[4]"},
		"a majority of those that were": {[]core.NodeID{2, 3}, "1,2,3 (no answer from 2,3) to 1,2,4 " +
			"(no answer from 2): nothing can be committed", -1, "no_quorum",
			"only 1 of 3 old voters is reachable, and a write needs 2 [2 3] --describe"},
		"both majorities": {[]core.NodeID{2, 3, 4}, "1,2,3 (no answer from 2,3) to 1,2,4 " +
			"(no answer from 2,4): nothing can be committed", -1, "no_quorum",
			"only 1 of 3 new voters is reachable, and a write needs 2; only 1 of 3 old voters is " +
				"reachable, and a write needs 2 [2 3 4] --plan"},
	} {
		w := joint(healthyNodes())
		for _, id := range c.silent {
			silent(w, id)
		}
		v := NewView(w)
		c.headline = "the voters are changing from " + c.headline
		if got := v.Summary(); got != c.headline || v.Tolerance() != c.spare {
			t.Errorf("%s: got %q, %d to spare; want %q, %d", name, got, v.Tolerance(), c.headline, c.spare)
		}
		findings := v.checkedFindings()
		if len(findings) == 0 || findings[0].Cause != c.first {
			t.Errorf("%s: got %+v, want %s", name, findings, c.first)
			continue
		}
		last := findings[len(findings)-1] // the change, which is pending
		text := fmt.Sprint(findings[0].Text, " ", findings[0].Nodes, findings[0].Evidence,
			findings[0].Next)
		for _, part := range strings.Split(c.text, " --") {
			if !strings.Contains(text, part) {
				t.Errorf("%s: got %s\nwant %s", name, text, part)
			}
		}
		if last.Cause != "change_pending" || fmt.Sprint(last.Nodes) != "[3 4]" {
			t.Errorf("%s: got %+v, want a change of nodes 3 and 4", name, last)
		}
	}
}

// TestNewVotersAreAChange adds node 4 to three nodes that remain, so that no node is only outgoing.
func TestNewVotersAreAChange(t *testing.T) {
	w := joint(healthyNodes())
	for i := range w {
		groupOf(&w[i]).Members[2].Role = "voter"
	}
	v := NewView(w)
	if f := v.checkedFindings(); len(f) != 1 || f[0].Cause != "change_pending" ||
		fmt.Sprint(f[0].Nodes) != "[4]" ||
		v.Summary() != "the voters are changing from 1,2,3 to 1,2,3,4, tolerates 1 failure" {
		t.Errorf("got %+v, %s", f, v.Summary())
	}
}

func groupOf(n *Node) *core.GroupStatus { return &n.Status.Groups[0] }

// problems are changes to healthyNodes, each with the first finding about it.
var problems = []struct {
	wrong    func(w []Node)
	cause    string
	nodes    string
	severity string
	next     string
}{
	{func(w []Node) { silent(w, 2) }, "down", "[2]", Error, "cluster why --data DIR"},
	{func(w []Node) { silent(w, 1); silent(w, 2) }, "no_quorum", "[1 2]", Error, "DIR " +
		"--plan"},
	{func(w []Node) { silent(w, 1); silent(w, 2); silent(w, 3) }, "nobody_answers", "[1 2 " +
		"3]", Error,
		"start the nodes as before"},
	{func(w []Node) {
		for i := range w {
			groupOf(&w[i]).Role, groupOf(&w[i]).Leader = "pre-candidate", 0
		}
	}, "no_leader", "[1 2 3]", Error, "why again"},
	{func(w []Node) { w[1].Status.Peers[0].HeardMS = 9000 }, "one_way", "[1 2]", Error, "nc -vz " +
		"h 1"},
	{func(w []Node) { w[1].Status.Peers[0].HeardMS, w[0].Status.Peers[0].HeardMS = 9000, -1 },
		"partition", "[1 2]", Error, "nc -vz h 2"},
	{func(w []Node) { w[1].Status.Peers = w[1].Status.Peers[1:] }, "one_way", "[1 2]", Error,
		"nc -vz h 1"},
	{func(w []Node) { // this is the only reason why nodes 1 and 3 do not hear each other
		w[0].Status.Transport, w[1].Status.Transport, w[2].Status.Transport = "a,b", "a,b", "a"
		groupOf(&w[0]).Members[1].Addr = "b://h:2"
		w[2].Status.Peers[0].HeardMS, w[0].Status.Peers[1].HeardMS = 9000, 9000
		groupOf(&w[0]).Members[0].Addr = "b://h:1"
	}, "wrong_transport", "[3]", Error, "node 3 with --transport a,b"},
	{func(w []Node) { // addresses without a transport
		w[0].Status.Transport, w[1].Status.Transport, w[2].Status.Transport = "a", "a,b", "b,a"
	}, "wrong_transport", "[1]", Error, "node 1 with --transport a,b"},
	{func(w []Node) { w[1].Status.Transport, w[2].Status.Transport = "a", "b,a" }, "wrong_transport",
		"[2]", Error, "node 2 with --transport a,b"},
	{func(w []Node) { w[0].Status.Transport, w[1].Status.Transport = "a,b", "a" }, "", "", "", ""},
	{func(w []Node) { w[2].Status.Cluster = 8 }, "wrong_cluster", "[3]", Error, "--cluster NAME"},
	{func(w []Node) {
		for i := range w {
			w[i].Status.History = &core.History{ID: 7}
		}
		w[2].Status.History = &core.History{ID: 5}
	}, "other_history", "[3]", Error, "stop node 3; move each data directory"},
	{func(w []Node) { // node 3 was recovered without the others, which run again
		for i := range w {
			w[i].Status.History = &core.History{ID: 7}
		}
		w[2].Status.History = &core.History{ID: 5, After: 7, From: 40}
		groupOf(&w[2]).Role, groupOf(&w[2]).Members = "leader", groupOf(&w[2]).Members[2:]
	}, "other_history", "[1]", Error, "stop it permanently"},
	{func(w []Node) { w[2].Status.History = &core.History{ID: 5} }, "", "", "", ""},
	{func(w []Node) {
		silent(w, 3)
		w[0].Status.Peers[1].Error = "refused: the disk was set back to an older state"
	}, "set_back", "[3]", Error, "tidelock rejoin DIR"},
	{func(w []Node) {
		silent(w, 3)
		w[0].Status.Peers[1].Error = "refused: another protocol version: got 2, want 1"
	}, "version_skew", "[3]", Error, "update the binary of node 3"},
	{func(w []Node) { w[2].Status.Disk.State = core.DiskFull }, "disk_full", "[3]", Error, "df -h"},
	{func(w []Node) { w[2].Status.Disk.State = core.DiskHung }, "disk_hung", "[3]", Error, "dmesg"},
	{func(w []Node) { w[0].Status.Disk.MeanMS = 300 }, "disk_slow", "[1]", Error, "cluster " +
		"transfer"},
	{func(w []Node) { slowAfter(w[1].Status, 900, 2) }, "", "", "", ""},
	{func(w []Node) { slowAfter(w[1].Status, 900, core.DiskWrites) }, "disk_slow", "[2]", Error,
		"iostat"},
	{func(w []Node) { slowAfter(w[1].Status, 10_000, 2) }, "disk_slow", "[2]", Error, "iostat"},
	{func(w []Node) { w[0].Status.Disk.FreeBytes = 1 << 20 }, "disk_low", "[1]", Warning, "df -h"},
	{func(w []Node) { groupOf(&w[2]).Stalled = core.StalledDisk }, "stalled", "[3]", Error, "df -h"},
	{func(w []Node) { groupOf(&w[2]).Stalled = core.StalledMemory }, "stalled", "[3]", Error,
		"more memory"},
	{func(w []Node) { w[0].Status.Disk.NeededBytes = w[0].Status.Disk.FreeBytes / 4 * 3 }, "disk_low",
		"[1]", Warning, "df -h"},
	{func(w []Node) { groupOf(&w[0]).FullNode = 2 }, "no_room", "[2]", Error, "delete them"},
	{func(w []Node) { groupOf(&w[0]).FullNode, groupOf(&w[0]).LacksMemory = 2, true }, "no_memory",
		"[2]", Error, "restart node 2 with more memory"},
	{func(w []Node) { w[1].Status.Memory = &core.MemoryStatus{UsedBytes: 51, LimitBytes: 100} },
		"memory_low", "[2]", Warning, "restart node 2 with more memory"},
	{func(w []Node) { w[1].Status.Memory = &core.MemoryStatus{UsedBytes: 51, SoftLimitBytes: 50} },
		"memory_low", "[2]", Warning, "a higher GOMEMLIMIT"},
	{func(w []Node) { w[1].Status.Memory = &core.MemoryStatus{UsedBytes: 50, LimitBytes: 100} },
		"", "", "", ""},
	{func(w []Node) {
		silent(w, 3)
		w[2].Status = &core.NodeStatus{
			Node: 3, Cluster: w[0].Status.Cluster, Disk: &core.DiskStatus{State: core.DiskFull},
		}
	}, "disk_full", "[3]", Error, "it starts automatically"},
	{func(w []Node) { groupOf(&w[1]).Quarantined = &core.Quarantine{Index: 7} }, "quarantined", "[2]",
		Error, "cluster resync 2"},
	{func(w []Node) { groupOf(&w[0]).Members[1].Differs = true }, "other_entries", "[2]", Error,
		"move its data directory away"},
	{func(w []Node) { groupOf(&w[0]).Members[1].Differs = true; silent(w, 3) }, "other_entries", "[2]",
		Error, "tidelock recover DIR --plan"},
	{func(w []Node) { groupOf(&w[2]).Digest = 78 }, "diverged", "[2 3]", Error, "cluster resync 3"},
	{func(w []Node) { groupOf(&w[2]).AppliedIndex, groupOf(&w[0]).CommitIndex = 50, 5000 }, "lagging",
		"[1]", Error, "cluster resync 1 --plan"},
	{func(w []Node) {
		groupOf(&w[2]).AppliedIndex, groupOf(&w[0]).AppliedTime = 49, 9e9
	}, "", "", "", ""},
	{func(w []Node) { // the leader's clock is ahead, and the entry is new
		groupOf(&w[2]).AppliedIndex, groupOf(&w[0]).AppliedTime, groupOf(&w[0]).LogTime = 49, 9e9, 9e9
		w[0].Status.Time, w[0].Skew = 3600e9, time.Hour
	}, "clock_skew", "[1]", Warning, "timedatectl"},
	{func(w []Node) { groupOf(&w[1]).AppliedTime = 30 * 86400e9 }, "log_ahead", "[]", Error,
		"correct in 300 days"},
	{func(w []Node) { groupOf(&w[0]).LogTime = 20e9 }, "log_ahead", "[]", Warning, "timedatectl"},
	{func(w []Node) { groupOf(&w[1]).Unready = "slow" }, "not_ready", "[2]", Warning, "why again"},
	{func(w []Node) { // as earlier versions may after a resync
		w[0].Status.Peers = append(w[0].Status.Peers,
			core.PeerStatus{Node: 1, Error: "refused: both have the same node id"})
	}, "", "", "", ""},
	{func(w []Node) {
		groupOf(&w[2]).AppliedIndex, groupOf(&w[0]).AppliedTime, w[0].Status.Time = 49, 11e9, 20e9
	}, "lagging", "[3]", Error, "cluster status"},
	{func(w []Node) { groupOf(&w[0]).Members[2].Role = "joining" }, "not_promoted", "[3]", Warning,
		"cluster promote 3 --force"},
	{func(w []Node) { // node 3 is of the first released version
		leads := groupOf(&w[0])
		leads.Placed, leads.Members[1].Disk = true, 7
		leads.Members[2].Role, groupOf(&w[2]).AppliedIndex, leads.CommitIndex = "joining", 0, 5000
	}, "version_skew", "[3]", Error, "update the binary of node 3"},
	{func(w []Node) { // node 3 is of the second released version
		leads := groupOf(&w[0])
		leads.FeatureLevel, leads.Members[1].FeatureLevel = core.FeatureLevel3, core.FeatureLevel3
	}, "version_skew", "[3]", Error, "update the binary of node 3"},
	{func(w []Node) { groupOf(&w[0]).Members[2].Role = "outgoing" }, "change_pending", "[3]", Warning,
		"cluster members"},
	{func(w []Node) { w[1].Status.Version = "2" }, "version_skew", "[1 2 3]", Warning, "one node " +
		"at a time"},
	{func(w []Node) { w[1].Skew = -time.Hour }, "clock_skew", "[2]", Warning, "timedatectl"},
	{func(w []Node) { w[1].Status.Script = &core.ScriptStatus{Runs: "a", Local: "b"} },
		"script_mismatch", "[2]", Warning, "script push FILE"},
	{func(w []Node) {
		groupOf(&w[0]).Members = groupOf(&w[0]).Members[:2]
		groupOf(&w[2]).Role = "removed"
	}, "removed", "[3]", Warning, "stop it"},
	{func(w []Node) {
		w[1].Status, w[1].Err = nil, errors.New("x")
	}, "api_unreachable", "[2]", Warning, "why --endpoints 2="},
}

// TestFindings applies one of problems at a time.
func TestFindings(t *testing.T) {
	for _, c := range problems {
		w := healthyNodes()
		c.wrong(w)
		findings := NewView(w).checkedFindings()
		if c.cause == "" && len(findings) == 0 {
			continue
		}
		if len(findings) == 0 {
			t.Errorf("%s: nothing was found", c.cause)
			continue
		}
		f := findings[0]
		if f.Cause != c.cause || fmt.Sprint(f.Nodes) != c.nodes || f.Severity != c.severity ||
			!strings.Contains(strings.Join(f.Next, "\n"), c.next) || len(f.Evidence) == 0 {
			t.Errorf("%s: got %+v", c.cause, findings)
		}
		if Healthy(findings) != (c.severity == Warning) {
			t.Errorf("%s: healthy is %v", c.cause, Healthy(findings))
		}
	}
}

// TestEachRemedyForOtherEntriesNamesItsLoss: both sides may have acknowledged writes.
func TestEachRemedyForOtherEntriesNamesItsLoss(t *testing.T) {
	nodes := healthyNodes()
	groupOf(&nodes[0]).Members[1].Differs = true
	found, advice := adviceOn(NewView(nodes), "other_entries")
	if len(found) != 1 || len(found[0].Remedies) != 2 || !strings.Contains(advice, "DIR --plan") {
		t.Fatalf("got %+v, want a remedy for each side", found)
	}
	for _, r := range found[0].Remedies {
		if r.If == nil || r.Loses == nil {
			t.Errorf("got %+v, want a condition and a loss", r)
		}
	}
}

func TestHeadlines(t *testing.T) {
	for want, change := range map[string]func(w []Node){
		"3 voters, 2 answer, tolerates 0 failures": func(w []Node) { silent(w, 3) },
		"3 voters, only 1 answers, no leader: nothing can be " +
			"committed here": func(w []Node) { silent(w, 1); silent(w, 2) },
		"3 voters, only 1 answers but 2 are needed: nothing can be committed": func(w []Node) {
			silent(w, 2)
			silent(w, 3)
		},
		"no node answers at e:1, " +
			"e:2 and e:3": func(w []Node) { silent(w, 1); silent(w, 2); silent(w, 3) },
	} {
		w := healthyNodes()
		change(w)
		if got := NewView(w).Summary(); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

// slowAfter makes the writes of a node slow, of which it has made some since its start.
func slowAfter(s *core.NodeStatus, uptimeMS int64, writes uint64) {
	s.Disk.MeanMS, s.UptimeMS, s.Work = 120, uptimeMS, &core.WorkStatus{Writes: writes}
}
