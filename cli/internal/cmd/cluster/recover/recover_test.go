package recover

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func TestWhatRecoverAsksFor(t *testing.T) {
	t.Setenv("RAFT_TARGET", "1") // recover ignores it
	dir := t.TempDir()
	identity := `{"format":1,"node":1,"cluster":"c","store":"wal"}`
	if err := os.WriteFile(filepath.Join(dir, "identity.json"), []byte(identity), 0o600); err != nil {
		t.Fatal(err)
	}
	node := func(id, leader core.NodeID, cluster string) map[string]core.NodeStatus {
		return map[string]core.NodeStatus{"127.0.0.1:8102": {Node: id,
			Cluster: core.ClusterIDOf(cluster), Groups: []core.GroupStatus{{Group: 1, Leader: leader}}}}
	}
	for _, c := range []struct {
		words string
		nodes map[string]core.NodeStatus
		code  exit.Code
		text  string
	}{
		{"--survivors 1 --plan", nil, exit.Usage, "want DIR…"},
		{dir + " --plan", nil, exit.Usage, "--survivors is missing"},
		{dir + " --survivors 1", nil, exit.Usage, "use --plan first"},
		{dir + " --survivors 1 --plan --confirm x", nil, exit.Usage, "use --plan first"},
		{dir + " --survivors 1,x --plan", nil, exit.Usage, `"x" is not the id of a node`},
		{dir + " --survivors 1,1 --plan", nil, exit.Usage, "duplicate node 1"},
		{dir + " --survivors 1,3 --held 3=7 --plan", nil, exit.Usage,
			`--held must be id=term.index, got "3=7"`},
		{dir + " --survivors 1,3 --held 0=7.1 --plan", nil, exit.Usage, `"0" is not the id of a node`},
		{dir + " --survivors 1 --plan --target 1", nil, exit.Usage, "--target is not allowed"},
		{"nowhere --survivors 1 --plan", nil, exit.Usage, `{"error":"usage"`},
		{dir + " --survivors 1 --plan", node(2, 2, "c"), exit.Failed,
			`{"error":"leader_known","message":"127.0.0.1:8102: node 2 knows a leader, node 2`},
		{dir + " --survivors 1 --plan", node(2, 0, "c"), exit.Failed,
			`{"error":"not_lost","message":"127.0.0.1:8102: node 2 answers`},
		{dir + " --survivors 1 --plan", map[string]core.NodeStatus{"127.0.0.1:8102": {
			Cluster: core.ClusterIDOf("c"), Discovery: &core.DiscoveryStatus{
				DiscoveredNode: core.DiscoveredNode{State: core.DiscoveryWaiting},
			},
		}}, exit.Failed, dir + "/wal: "},
		{dir + " --survivors 1 --plan", node(2, 2, "d"), exit.Failed, dir + "/wal: "},
	} {
		cluster := &connecttest.Cluster{Nodes: c.nodes}
		got := cluster.Run(t, New, "", append([]string{"recover"}, strings.Fields(c.words)...)...)
		if got.Code != c.code || !strings.Contains(got.Out+got.Err, c.text) {
			t.Errorf("%s: got %+v, want %d %s", c.words, got, c.code, c.text)
		}
	}
}

func TestPlansAdviseToSaveTheLogsThatAreNotKept(t *testing.T) {
	var b strings.Builder
	cluster := outcome{Recovery: datadir.Recovery{Start: 1, Survivors: []datadir.Survivor{
		{Node: 1, Dir: "d1"}, {Node: 2, Dir: "d2", Overlap: datadir.Prefix},
		{Node: 3, Dir: "d3", Overlap: datadir.Differs},
	}}}
	if err := cluster.Text(&b); err != nil || strings.Count(b.String(), " first;") != 1 ||
		!strings.Contains(b.String(), "that node 1 lacks: copy d3 first") {
		t.Errorf("got %s, %v", &b, err)
	}
	b.Reset()
	machine := machineOutcome{Machine: "shop",
		Recovery: directory.Recovery{Source: 2, Survivors: []core.NodeID{1, 2, 3}}}
	if err := machine.Text(&b); err != nil || !strings.Contains(b.String(), "nodes 1,3 may have") ||
		!strings.Contains(b.String(), "DIR --on-machine shop --to-end --save FILE") {
		t.Errorf("got %s, %v", &b, err)
	}
}

func TestPlanNamesTheMachinesWithoutAReplica(t *testing.T) {
	var b strings.Builder
	plan := outcome{Recovery: datadir.Recovery{Missing: []string{"solo"}}}
	if err := plan.Text(&b); err != nil || !strings.Contains(b.String(), "no replica of solo") {
		t.Errorf("got %s, %v", &b, err)
	}
}
