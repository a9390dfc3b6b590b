package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// adviceOn returns the findings with a cause, and their evidence and remedies as text.
func adviceOn(v *View, cause string) (list []Finding, text string) {
	for _, f := range v.Findings() {
		if f.Cause == cause {
			list, text = append(list, f), text+fmt.Sprintln(f.Evidence, f.Next)
		}
	}
	return list, text
}

// recovered returns a cluster whose recovery has left out node 4, with the only replica of s.
func recovered() *hosting {
	h := newHosting()
	for _, n := range h.nodes {
		n.Status.History = &core.History{ID: 2, After: 1, From: 30}
	}
	h.Directory.Groups = append(h.Directory.Groups,
		&directory.Group{ID: 30, Name: "s", State: directory.Ready, Replicas: []core.NodeID{4}})
	return h
}

func TestNodesThatARecoveryLeftOutAreNotSimplyStarted(t *testing.T) {
	h := recovered()
	v := NewView(h.nodes)
	v.setCensus(&h.Census)
	list, text := adviceOn(v, "machine_no_quorum")
	if len(list) != 1 || !strings.Contains(text, "start only this one") {
		t.Fatalf("got %s", text)
	}
	for _, r := range list[0].Remedies {
		if r.If == nil {
			t.Errorf("got %+v without a condition", r)
		}
	}
}

func TestRescueFromAnotherHistoryNamesTheMembers(t *testing.T) {
	h := recovered()
	h.removed(30, "s")
	h.nodes[3].Status.History = &core.History{ID: 1}
	_, text := adviceOn(h.view(), "other_history")
	for _, want := range []string{"--confirm s --endpoints 1=e:1,2=e:2,3=e:3", "are not in this"} {
		if !strings.Contains(text, want) {
			t.Errorf("got %s, want %s", text, want)
		}
	}
}

func TestAddressIsNotChangedWithoutALeader(t *testing.T) {
	w := healthyNodes()
	silent(w, 2)
	groupOf(&w[0]).Role, groupOf(&w[0]).Leader, groupOf(&w[2]).Leader = "candidate", 0, 0
	w[0].Status.Peers[1].Error = "another node has this address"
	_, text := adviceOn(NewView(w), "wrong_address")
	if strings.Contains(text, "cluster address") || !strings.Contains(text, "--listen h:3") {
		t.Errorf("got %s", text)
	}
}

func TestReplacementAddsOneNode(t *testing.T) {
	for added, want := range map[string]string{
		"":                        "cluster add",
		"learner":                 "cluster add",
		"voter":                   "cluster drain 1",
		"joining":                 "ask why again",
		"voter voter":             "cluster add",
		"voter voter learner":     "cluster promote 6",
		"voter voter voter":       "cluster drain 1",
		"voter voter voter voter": "cluster add",
	} {
		h := newHosting()
		h.Directory.Groups = h.Directory.Groups[1:]
		for i, role := range strings.Fields(added) {
			g, id := groupOf(&h.nodes[0]), core.NodeID(4+i)
			g.Members = append(g.Members, core.MemberStatus{ID: id, Role: role, Alive: true})
			h.Directory.Nodes = append(h.Directory.Nodes, directory.Node{ID: id})
		}
		v := NewView(h.nodes)
		v.setCensus(&h.Census)
		if list, text := adviceOn(v, "unknown_replica"); len(list) != 1 ||
			!strings.Contains(list[0].Next[0], want) {
			t.Errorf("with %q: got %s, want %s first", added, text, want)
		}
	}
}

func TestNoRemedyStartsANodeThatARecoveryGaveUp(t *testing.T) {
	h := recovered()
	h.nodes[1].Status.GivenUp = []core.NodeID{4}
	_, text := adviceOn(h.view(), "machine_no_quorum")
	if strings.Contains(text, "start") || !strings.Contains(text, "machine restore s") {
		t.Errorf("got %s, want only the restore", text)
	}
}

func TestRemovedNodesAreSearchedBeforeADrop(t *testing.T) {
	h := recovered()
	h.nodes[1].Status.GivenUp = []core.NodeID{4}
	_, text := adviceOn(h.view(), "machine_no_quorum")
	before, _, hasDrop := strings.Cut(text, "machine drop s")
	if !hasDrop || !strings.Contains(before, "was removed from the cluster still has a replica") ||
		!strings.Contains(before, "log replay DIR --on-machine s") {
		t.Errorf("got %s, want to save the replica of a removed node first", text)
	}
}

// TestMachineIsNotDroppedWhileARemovedNodeShowsItsReplica has moved the machine from node 4 to
// node 5, which was destroyed then.
func TestMachineIsNotDroppedWhileARemovedNodeShowsItsReplica(t *testing.T) {
	h := recovered()
	h.Directory.Find("s", directory.Ready).Replicas = []core.NodeID{5}
	h.nodes[1].Status.GivenUp = []core.NodeID{5}
	h.removed(30, "s")
	if list, text := adviceOn(h.view(), "machine_no_quorum"); len(list) != 1 ||
		strings.Contains(text, "machine drop") {
		t.Errorf("got %s, want no drop", text)
	}
	if _, text := adviceOn(h.view(), "removed"); !strings.Contains(text, "--from 4") {
		t.Errorf("got %s, want to save the replica of node 4", text)
	}
}
