package diagnose

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// withDeadLearners returns a cluster with discovery and two machines, whose nodes from 4 on are
// learners that answer nobody.
func withDeadLearners(n int) *hosting {
	h := hostingOf(2)
	discovering(h.nodes, core.DiscoveryMember)
	for i := range n {
		id, leader := core.NodeID(4+i), &h.nodes[0]
		groupOf(leader).Members = append(groupOf(leader).Members, core.MemberStatus{
			ID: id, Role: "learner", Addr: core.Addr(fmt.Sprint("h:", id)), API: fmt.Sprint("e:", id),
		})
		leader.Status.Peers = append(leader.Status.Peers,
			core.PeerStatus{Node: id, HeardMS: -1, Error: "no such host", Unresolved: "h"})
		h.Directory.Nodes = append(h.Directory.Nodes, directory.Node{ID: id, Down: true})
		h.Nodes = append(h.Nodes, directory.Holding{Node: id, Error: "no answer"})
	}
	return h
}

// healingCase is a change of a cluster with one dead learner, and the report on it.
type healingCase struct {
	change func(h *hosting)
	causes string
	texts  []string
}

func (c healingCase) check(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := withDeadLearners(1)
		c.change(h)
		r := h.view().checkedReport()
		var causes []string
		for _, f := range r.Findings {
			causes = append(causes, f.Severity+" "+f.Cause)
		}
		if got := strings.Join(causes, ", "); got != c.causes {
			t.Errorf("got %s, want %s", got, c.causes)
		}
		for _, part := range c.texts {
			if !strings.Contains(fmt.Sprint(r), part) {
				t.Errorf("the report lacks %q: %v", part, r)
			}
		}
	})
}

func TestDeadLearnerWithoutReplicasIsNoError(t *testing.T) {
	const mild = "warning learner_gone"
	for name, c := range map[string]healingCase{
		"one": {func(*hosting) {}, mild, []string{"; 1 silent learner;", "cluster remove 4"}},
		"sixty": {func(h *hosting) { *h = *withDeadLearners(60) }, mild,
			[]string{"60 silent learners", "node 4 and 59 more", "remove 4 5 6"}},
		"a dropped machine": {func(h *hosting) {
			h.changed(1, directory.Dropped, time.Hour).Removed = []directory.Removal{{Node: 4}}
		}, mild, nil},
		"a drop waits for it": {func(h *hosting) {
			g := h.changed(1, directory.Dropped, time.Hour)
			g.Settled, g.Removed = 1, []directory.Removal{{Node: 3}, {Node: 4}}
			h.nodes[0].Status.Peers = nil
		}, "error down, warning drop_stuck", nil},
		"a new host has its address": {func(h *hosting) {
			h.nodes = append(h.nodes, waitingAt(4, core.WaitsForID))
		}, "warning waiting, " + mild, nil},
		"it holds a replica": {func(h *hosting) {
			h.Directory.Groups[1].Holders = []core.NodeID{4}
			h.nodes[0].Status.Peers = nil
		}, "error down", []string{"cluster remove 4"}},
		"fixed ids": {func(h *hosting) {
			h.nodes[0].Status.Peers = nil
			for _, n := range h.nodes {
				n.Status.Discovery = nil
			}
		}, "error down", nil},
	} {
		t.Run(name, c.check)
	}
}

func TestReportSaysWhatHeals(t *testing.T) {
	reports := func(n core.SilentNode) func(*hosting) {
		return func(h *hosting) {
			n.Node, n.Replicas, n.SilentMS = 4, 2, 60_000
			h.Directory.Groups[1].Holders, h.nodes[0].Status.Peers = []core.NodeID{4}, nil
			h.nodes[0].discovery().Silent = []core.SilentNode{n}
		}
	}
	zone := []core.StuckReplicas{{Cause: core.StuckZone, Count: 1, Groups: []core.GroupID{11}}}
	for name, c := range map[string]healingCase{
		"soon": {reports(core.SilentNode{MovesInMS: 240_000}), "error down, warning healing",
			[]string{"2 replicas from node 4 to other nodes in 4m0s", "when the replicas have moved"}},
		"now": {reports(core.SilentNode{Moving: 1}), "error down, warning healing",
			[]string{"1 under way"}},
		"off": {func(h *hosting) {
			reports(core.SilentNode{MovesInMS: -1})(h)
			h.Directory.Groups[1].Holders, h.nodes[0].discovery().ReplacesNone = nil, true
		}, "error down", []string{"--replace-after 0"}},
		"in part": {reports(core.SilentNode{Stuck: zone}),
			"error down, warning healing, warning cannot_heal",
			[]string{"moves 1 replica", "1 machine: each free node", "zone of the silent node"}},
		"one replica": {func(h *hosting) { h.only(1, 2) }, "warning learner_gone",
			[]string{"machine m1 has fewer than three"}},
	} {
		t.Run(name, c.check)
	}
}

// dropsPackets is a Client of destroyed hosts.
type dropsPackets struct{}

func (dropsPackets) Status(ctx context.Context, _ string) (core.NodeStatus, error) {
	<-ctx.Done()
	return core.NodeStatus{}, ctx.Err()
}

func TestDeadLearnersDelayNoSearch(t *testing.T) {
	for _, search := range []func(context.Context, Client, []Node) []Node{Search, Complete} {
		synctest.Test(t, func(t *testing.T) {
			began := time.Now()
			search(t.Context(), dropsPackets{}, withDeadLearners(60).nodes)
			if took := time.Since(began); took > lostTime {
				t.Errorf("took %v", took)
			}
		})
	}
}

// distant is a Client of nodes that answer after twice lostTime.
type distant map[string]*core.NodeStatus

func (d distant) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	if d[endpoint] == nil {
		return core.NodeStatus{}, errors.New("connection refused")
	}
	select {
	case <-time.After(2 * lostTime):
		return *d[endpoint], nil
	case <-ctx.Done():
		return core.NodeStatus{}, ctx.Err()
	}
}

func TestSearchWaitsForALearnerThatMayRun(t *testing.T) {
	for name, change := range map[string]func(leader, follower *Node){
		"only the leader hears it": func(leader, _ *Node) { members(leader)[3].Alive = true },
		"healing is off": func(leader, follower *Node) {
			leader.discovery().ReplacesNone, follower.discovery().ReplacesNone = true, true
		},
	} {
		synctest.Test(t, func(t *testing.T) {
			nodes := withDeadLearners(1).nodes
			leader, follower, learner := &nodes[0], &nodes[1], *nodes[2].Status
			learner.Node, members(leader)[0].API = 4, "e:1"
			groupOf(follower).Members = slices.Clone(members(leader))
			change(leader, follower)
			c := distant{"e:1": leader.Status, "e:4": &learner}
			found := Search(t.Context(), c, nodes[1:])
			if r := NewView(found).find(4); r.Group == nil {
				t.Errorf("%s: node 4 was not found", name)
			}
		})
	}
}
