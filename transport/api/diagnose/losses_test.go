package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// adviceOn returns the findings with a cause, and their evidence and remedies as text.
func adviceOn(v *View, cause string) (list []Finding, text string) {
	for _, f := range v.checkedFindings() {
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

func TestNoRemedyStartsANodeThatARecoveryGaveUp(t *testing.T) {
	h := recovered()
	h.nodes[1].Status.GivenUp = []core.NodeID{4}
	_, text := adviceOn(h.view(), "machine_no_quorum")
	if strings.Contains(text, "start") || !strings.Contains(text, "machine restore s") {
		t.Errorf("got %s, want only the restore", text)
	}
}

// TestRemovedNodeIsReadBeforeADropAndNeverStarted: with discovery, it would join under a new id.
func TestRemovedNodeIsReadBeforeADropAndNeverStarted(t *testing.T) {
	_, text := adviceOn(recovered().view(), "machine_no_quorum")
	before, _, hasDrop := strings.Cut(text, "machine drop s")
	if !hasDrop || !strings.Contains(before, "log replay DIR --on-machine s") ||
		strings.Contains(text, "start") {
		t.Errorf("got %s, want to save the replica of the removed node first", text)
	}
}

func TestNothingIsGivenUpWhileANodeRejoins(t *testing.T) {
	for name, rejoin := range map[string]func(*hosting){
		"joining":     func(h *hosting) { groupOf(&h.nodes[0]).Members[1].Role = "joining" },
		"catching up": func(h *hosting) { groupOf(&h.nodes[1]).Unready = "it is catching up" },
	} {
		h := hostingOf(1)
		h.only(0, 2)
		h.Nodes[1].Replicas = nil
		rejoin(h)
		if list, text := adviceOn(h.view(), "machine_no_quorum"); len(list) != 1 ||
			strings.Contains(text, "machine drop") {
			t.Errorf("%s: got %s, want no drop", name, text)
		}
	}
}

func TestNodeOfAMachineInGoIsStartedWithTheBinaryOfTheLeader(t *testing.T) {
	w := healthyNodes()
	silent(w, 3)
	w[0].Status.Commands = &core.CommandList{Enabled: []string{"add"}}
	if _, text := adviceOn(NewView(w), "down"); !strings.Contains(text, "binary that node 1 runs") {
		t.Errorf("got %s", text)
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
	if _, text := adviceOn(h.view(), "removed"); !strings.Contains(text, "keep its data directory") {
		t.Errorf("got %s, want to keep the replica of node 4", text)
	}
}

// confine leaves a machine with one replica, of which the other nodes have no copy.
func (h *hosting) confine(machine int, id core.NodeID) {
	g := h.Directory.Groups[machine]
	g.Replicas = []core.NodeID{id}
	for i := range h.Nodes {
		h.Nodes[i].Replicas = slices.DeleteFunc(h.Nodes[i].Replicas, func(r directory.Replica) bool {
			return r.Group == g.ID && h.Nodes[i].Node != id
		})
	}
}

func TestRecoveryNamesTheMachinesThatLoseAllData(t *testing.T) {
	for id, isLost := range map[core.NodeID]bool{2: true, 3: false} {
		h := lostMajority()
		h.schedule(3)
		h.confine(0, id)
		_, text := adviceOn(h.view(), "no_quorum")
		before, _, _ := strings.Cut(text, "stop node 3")
		for _, part := range []string{"has the data of machine m0", "gives up all data of machine m0",
			"newest backup is: tidelock restore file:///b --plan"} {
			if strings.Contains(before, part) != isLost {
				t.Errorf("on node %d: got %s, want %q: %v", id, text, part, isLost)
			}
		}
	}
}

func TestOnlyDataIsNotRemovedBeforeTheBackupIsChecked(t *testing.T) {
	h := hostingOf(2)
	h.confine(0, 3)
	h.confine(1, 3)
	h.kill(3)
	const all = "all data of 2 machines (m0, m1)"
	for _, cause := range []string{"down", "machine_no_quorum"} {
		_, text := adviceOn(h.view(), cause)
		before, _, hasRemove := strings.Cut(text, "cluster remove 3 --force")
		if !hasRemove || !strings.Contains(before, "BACKUP --plan") || !strings.Contains(before, all) {
			t.Errorf("%s: got %s", cause, text)
		}
	}
}
