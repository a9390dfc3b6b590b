package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// wantText checks that the finding of a cause has some parts in this order. A part that begins with
// ! must be absent.
func wantText(t *testing.T, h *hosting, cause string, parts ...string) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		text := ""
		for _, f := range h.view().checkedReport().Findings {
			if f.Cause == cause {
				text += fmt.Sprintln(f.Text, f.Evidence, strings.Join(f.Next, "\n"))
			}
		}
		rest := text
		for _, part := range parts {
			if absent, ok := strings.CutPrefix(part, "!"); ok {
				if strings.Contains(text, absent) {
					t.Errorf("%s has %q: %s", cause, absent, text)
				}
			} else if _, rest, ok = strings.Cut(rest, part); !ok {
				t.Fatalf("%s lacks %q: %s", cause, part, text)
			}
		}
	})
}

// atLevel sets the feature level of the cluster, and the highest that each node supports.
func (h *hosting) atLevel(level core.FeatureLevel, supported ...core.FeatureLevel) *hosting {
	for i := range h.nodes {
		g := groupOf(&h.nodes[i])
		g.FeatureLevel = level
		for k, l := range supported {
			g.Members[k].FeatureLevel = l
		}
	}
	return h
}

// onDeadLearner returns a cluster whose machine m1 has the nodes 1, 2 and 4, which is dead.
func onDeadLearner() *hosting {
	h := withDeadLearners(1)
	h.nodes[0].Status.Peers, h.Nodes[2].Replicas = nil, h.Nodes[2].Replicas[:1]
	g := h.Directory.Groups[1]
	g.Replicas, g.Holders = []core.NodeID{1, 2, 4}, []core.NodeID{1, 2, 4}
	for id := range core.NodeID(2) {
		m := &h.replica(1, id+1).Members[2]
		m.ID, m.Alive = 4, false
	}
	return h
}

// stuckFor returns onDeadLearner with the leader's report that the replica cannot move.
func stuckFor(cause string) *hosting {
	h := onDeadLearner()
	h.nodes[0].discovery().Silent = []core.SilentNode{{Node: 4, Replicas: 1,
		Stuck: []core.StuckReplicas{{Cause: cause, Count: 1, Groups: []core.GroupID{11}}}}}
	return h
}

// afterRemoval returns onDeadLearner after the removal of node 4.
func afterRemoval() *hosting {
	h := onDeadLearner()
	g := groupOf(&h.nodes[0])
	g.Members, h.Directory.Nodes, h.Nodes = g.Members[:3], h.Directory.Nodes[:3], h.Nodes[:3]
	return h
}

func TestNewNodesOfAMoveHaveLostNoData(t *testing.T) {
	growing := func() *hosting {
		h := hostingOf(2)
		g := h.changed(1, directory.Ready, time.Second)
		g.From = []core.NodeID{3}
		for id := range core.NodeID(3) {
			h.replica(1, id+1).GroupStatus = core.GroupStatus{Group: g.ID, Name: g.Name, Role: "follower"}
		}
		return h
	}
	wantText(t, growing(), "machine_no_leader", "stop node 3, put back", "the data of node 3 is lost",
		"!stop node 1", "!stop node 2")
	h := growing()
	h.kill(3)
	wantText(t, h, "machine_no_leader", "start node 3", "cluster remove 3", "!put back")
}

func TestRemovalIsNotAdvisedWithoutANodeForTheReplicas(t *testing.T) {
	for _, cause := range []string{core.StuckNoNode, core.StuckNoRoom, core.StuckNoLibrary} {
		wantText(t, stuckFor(cause), "down", "a new host", "!cluster remove")
	}
	wantText(t, stuckFor("a_later_cause"), "down", "cluster remove 4")
}

func TestReplicaOfARemovedNodeMayNeedAnotherNode(t *testing.T) {
	wantText(t, afterRemoval(), "replica_fails", "cluster why again", "if this persists", "a new host")
}

func TestNoNodeIsAddedForAReplicaWhileTheClusterHasNoLeader(t *testing.T) {
	h := afterRemoval()
	leaderless(h.nodes)
	wantText(t, h, "replica_fails", "does not participate", "!a new host")
}

func TestDropWaitsForDeadLearnersBelowLevel8(t *testing.T) {
	at := func(level core.FeatureLevel) *hosting {
		h := withDeadLearners(2).atLevel(level)
		h.nodes[0].Status.Peers = nil
		h.Directory.Groups[1].Removed = []directory.Removal{{Node: 4}, {Node: 5}}
		return h
	}
	h := at(7)
	wantText(t, h, "learner_gone", "log purge", "cluster remove 4 5")
	h.changed(1, directory.Dropped, time.Second).Settled = 1
	wantText(t, h, "down", "cluster remove 4", "cluster remove 5")
}

func TestNoUpgradeIsAdvisedWhileALearnerIsGone(t *testing.T) {
	for learners, want := range []bool{true, false} {
		h := withDeadLearners(learners)
		placed(h.nodes)
		h.atLevel(core.NewestFeatureLevel() - 1)
		for _, n := range h.nodes {
			for i := range n.Group().Members {
				m := &n.Group().Members[i]
				m.FeatureLevel, m.NewestLevel = core.NewestFeatureLevel()-1, core.NewestFeatureLevel()
			}
		}
		findings := h.view().checkedReport().Findings
		got := slices.ContainsFunc(findings, func(f Finding) bool { return f.Cause == "not_upgraded" })
		if got != want {
			t.Errorf("%d silent learners: got %+v", learners, findings)
		}
	}
}
