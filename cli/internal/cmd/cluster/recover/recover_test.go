package recover

import (
	"errors"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins"
	_ "github.com/tidelock-raft/tidelock/plugins/minimal"
)

// survivor returns the data directory of node 1 of the cluster c, whose other members are given.
func survivor(t *testing.T, others ...core.Member) string {
	t.Helper()
	dir, owner := t.TempDir(), nodedir.NewIdentity(1, "c", "wal")
	owner.History.ID = 5
	members := append([]core.Member{{ID: 1, Role: core.Voter, Addr: listener(t, true)}}, others...)
	store, err := plugins.OpenStore("wal", plugins.Env{
		Node: 1, Cluster: core.ClusterIDOf("c"), Dir: filepath.Join(dir, "wal"),
	}, map[string]string{"segment": "64KiB"})
	if err != nil {
		t.Fatal(err)
	}
	err = store.Write([]core.Update{{
		Group: core.DefaultGroup, Hard: core.HardState{Term: 1},
		Install: &core.SnapshotMeta{Membership: core.Membership{Members: members}},
		Entries: []core.Entry{{Position: core.Position{Term: 1, Index: 1}, Kind: core.EntryNoop}},
	}})
	if err := errors.Join(err, store.Close(), owner.Write(vfs.OS(), dir)); err != nil {
		t.Fatal(err)
	}
	return dir
}

func TestWhatRecoverAsksFor(t *testing.T) {
	t.Setenv("RAFT_TARGET", "1") // recover ignores it
	dir := survivor(t, core.Member{ID: 2, Role: core.Voter, Addr: listener(t, true)})
	running := survivor(t)
	held, err := datadir.Lock(running)
	if err != nil {
		t.Fatal(err)
	}
	defer held.Close()
	node := func(id, leader core.NodeID, cluster string, h core.HistoryID) map[string]core.NodeStatus {
		return map[string]core.NodeStatus{"127.0.0.1:8102": {
			Node: id, Cluster: core.ClusterIDOf(cluster), History: &core.History{ID: h},
			Groups: []core.GroupStatus{{Group: 1, Leader: leader}},
		}}
	}
	const planned, described = `--destroyed 2 --confirm `, "tidelock recover DIR --describe"
	for _, c := range []struct {
		words string
		nodes map[string]core.NodeStatus
		code  exit.Code
		text  string
	}{
		{"--plan", nil, exit.Usage, "want DIR…"},
		{dir + " --plan", nil, exit.OK, planned},
		{"--all " + dir + " --plan", nil, exit.OK, planned},
		{dir, nil, exit.Usage, "use --plan first"},
		{dir + " --plan --confirm x", nil, exit.Usage, "use --plan first"},
		{dir + " --destroyed 2,x --plan", nil, exit.Usage, `"x" is not the id of a node`},
		{dir + " --destroyed 2,2 --plan", nil, exit.Usage, "duplicate node 2"},
		{dir + " --survivors 1 --plan", nil, exit.Usage, "run: tidelock recover " + dir + " --plan"},
		{dir + " --survivors 1 --confirm x", nil, exit.Usage, "tidelock recover " + dir + " --plan"},
		{dir + " --survivors 1,3 --plan", nil, exit.Usage, described},
		{dir + " --held 3=7.1 --plan", nil, exit.Usage, described},
		{dir + " --plan --target 1", nil, exit.Usage, "--target is not allowed"},
		{dir + " --plan --replicas 1", nil, exit.Usage, "--replicas needs --on-machine"},
		{dir + " --plan --describe", nil, exit.Usage, "--plan cannot be used with --describe"},
		{"--on-machine a --all --plan", nil, exit.Usage, "--all cannot be used with --on-machine"},
		{"--on-machine a --copy b --plan", nil, exit.Usage, "--copy cannot be used with"},
		{"nowhere --plan", nil, exit.Usage, `{"error":"usage"`},
		{dir + " --plan", node(2, 2, "c", 5), exit.Failed,
			`{"error":"leader_known","message":"node 2 answers at 127.0.0.1:8102 and knows a leader`},
		{dir + " --plan", node(2, 0, "c", 5), exit.Failed,
			`{"error":"not_lost","message":"node 2 answers`},
		{dir + " --plan", node(7, 0, "c", 5), exit.Failed, "node 7 answers"}, // the log lacks it
		{dir + " --plan", node(7, 7, "c", 6), exit.OK, planned},
		{dir + " --plan", node(2, 2, "d", 5), exit.OK, planned},
		{dir + " --plan --copy d", node(2, 2, "c", 5), exit.OK, "--confirm"},
		{dir + " --plan", map[string]core.NodeStatus{"127.0.0.1:8102": {
			Cluster: core.ClusterIDOf("c"), Discovery: &core.DiscoveryStatus{
				DiscoveredNode: core.DiscoveredNode{State: core.DiscoveryWaiting},
			},
		}}, exit.OK, planned},
		{running + " --plan", node(2, 2, "c", 5), exit.Failed, "recovery is not necessary"},
		{running + " --plan", node(1, 0, "c", 5), exit.Usage, "stop the node first"},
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
	cluster := outcome{Recovery: datadir.Recovery{Machines: []datadir.RecoveredMachine{
		{Name: "a", Kept: []core.NodeID{1}, Aside: []core.NodeID{2}},
		{Name: "b", Kept: []core.NodeID{1}, Aside: []core.NodeID{3}, Differs: []core.NodeID{3}},
		{Name: "c", Kept: []core.NodeID{1}, Aside: []core.NodeID{3}, Uncompared: []core.NodeID{3}},
	}}}
	if err := cluster.Text(&b); err != nil || strings.Count(b.String(), "directories first;") != 2 {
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
	if err := plan.Text(&b); err != nil || !strings.Contains(b.String(), "solo has no log") {
		t.Errorf("got %s, %v", &b, err)
	}
}

func TestPlanDoesNotAdviseToDropADamagedMachine(t *testing.T) {
	var b strings.Builder
	plan := outcome{Recovery: datadir.Recovery{
		Missing: []string{"shop"}, Damaged: []datadir.DamagedReplica{{Machine: "shop", Node: 1}},
	}}
	err := plan.Text(&b)
	if text := b.String(); err != nil || !strings.Contains(text, "drop nothing") ||
		strings.Contains(text, "drop the machine") {
		t.Errorf("got %s, %v", text, err)
	}
}
