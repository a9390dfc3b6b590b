package diagnose

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// stranded returns the view of a cluster whose machine s is on node 1 and on the removed nodes 4
// and 5. logs has their commit indexes and last indexes; a removed node without any does not run.
func stranded(role string, logs [3][2]core.Index) *View {
	h, on := newHosting(), []core.NodeID{1, 4, 5}
	h.Directory.Groups = append(h.Directory.Groups,
		&directory.Group{ID: 30, Name: "s", State: directory.Ready, Replicas: on})
	outside := map[core.NodeID]directory.Holding{}
	for i, id := range on {
		r := directory.Replica{GroupStatus: core.GroupStatus{
			Group: 30, Name: "s", Role: role, Term: 2, CommitIndex: logs[i][0], AppliedIndex: logs[i][0],
			LastIndex: logs[i][1],
		}}
		for _, id := range on {
			r.Members = append(r.Members, core.MemberStatus{ID: id, Role: "voter", Alive: true})
		}
		if id == 1 {
			h.Nodes[0].Replicas = append(h.Nodes[0].Replicas, r)
		} else if r.LastIndex > 0 {
			h.removed(30, "s")
			n := &h.nodes[len(h.nodes)-1]
			n.ID, n.Status.Node = id, id
			outside[id] = directory.Holding{Node: id, Replicas: []directory.Replica{r}}
		}
	}
	v := NewView(h.nodes)
	v.setCensus(&h.Census)
	v.outside = outside
	return v
}

func TestRescueContinuesFromTheNewestCopy(t *testing.T) {
	for name, c := range map[string]struct {
		role  string // of node 1
		logs  [3][2]core.Index
		texts []string // parts of the findings; one that begins with ! must be absent
	}{
		"on the last node": {"follower", [3][2]core.Index{{5, 5}, {7, 7}, {9, 9}},
			[]string{"restore s s-from-node-5.snap", "stop node 4, node 5", "!gives up", "!recover"}},
		"a member has entries of its own": {"follower", [3][2]core.Index{{5, 20}, {9, 9}, {9, 9}},
			[]string{"restore s s-from-node-4.snap", "!gives up", "!recover"}},
		"with a last entry in doubt": {"follower", [3][2]core.Index{{5, 5}, {8, 9}, {7, 8}},
			[]string{"restore s s-from-node-4.snap", "writes to machine s that only node 4 has",
				"log show DIR --on-machine s --from 9", "!recover"}},
		"one node does not run": {"follower", [3][2]core.Index{{5, 5}, {7, 7}},
			[]string{"leave it running", "only if no newer or intact copy of the data of node 5 is left"}},
		"on a member": {"follower", [3][2]core.Index{{9, 9}, {7, 8}, {9, 9}},
			[]string{"cluster recover --on-machine s", "!gives up", "!machine drop"}},
		"probably on a member": {"follower", [3][2]core.Index{{7, 9}, {8, 9}, {7, 8}},
			[]string{"save s-from-node-4.snap", "cluster recover --on-machine s", "gives up"}},
		"on a member that they have elected": {"leader", [3][2]core.Index{{9, 9}, {9, 9}, {9, 9}},
			[]string{"cluster recover --on-machine s", "!gives up", "!delete its"}},
	} {
		_, text := adviceOn(stranded(c.role, c.logs), "removed")
		for _, part := range c.texts {
			if part, isAbsent := strings.CutPrefix(part, "!"); strings.Contains(text, part) == isAbsent {
				t.Errorf("%s: got %s; %q must be absent: %t", name, text, part, isAbsent)
			}
		}
		if strings.Count(text, "stop node") != 1 {
			t.Errorf("%s: got %s, want one remedy that stops nodes", name, text)
		}
	}
}

// withLastTerms gives the logs of stranded the terms of their last entries.
func withLastTerms(v *View, terms [3]core.Term) *View {
	v.machine("s").lastTerms[1] = terms[0]
	v.outside[4].Replicas[0].LastTerm, v.outside[5].Replicas[0].LastTerm = terms[1], terms[2]
	return v
}

func TestRescueKeepsEntriesThatAreNotKnownToBeCommitted(t *testing.T) {
	for _, c := range []struct {
		logs  [3][2]core.Index
		terms [3]core.Term
		want  string
	}{
		{[3][2]core.Index{{5, 5}, {8, 9}, {7, 8}}, [3]core.Term{1, 2, 2}, "--to 9 --save s-from-node-4"},
		{[3][2]core.Index{{5, 20}, {7, 9}, {7, 8}}, [3]core.Term{1, 1, 2}, "--to 8 --save s-from-node-5"},
		{[3][2]core.Index{{7, 9}, {8, 9}, {7, 8}}, [3]core.Term{2, 2, 2}, "recover --on-machine s"},
	} {
		_, text := adviceOn(withLastTerms(stranded("follower", c.logs), c.terms), "removed")
		if !strings.Contains(text, c.want) || strings.Contains(text, "gives up") {
			t.Errorf("%v: got %s, want %q and no loss", c, text, c.want)
		}
	}
}

func TestRescueWaitsForRemovedNodesThatTheMembersHear(t *testing.T) {
	v := stranded("leader", [3][2]core.Index{{9, 9}, {9, 9}})
	status := v.find(1).Node.Status
	status.Peers = append(status.Peers, core.PeerStatus{Node: 5, HeardMS: 10})
	if _, text := adviceOn(v, "removed"); strings.Contains(text, "stop node") ||
		!strings.Contains(text, "client port of node 5") {
		t.Errorf("got %s, want that no node is stopped before node 5 was asked", text)
	}
}

func TestRescueStopsNoNodeBeforeItsPlanCanBeConfirmed(t *testing.T) {
	list, text := adviceOn(stranded("leader", [3][2]core.Index{{9, 9}, {9, 9}}), "removed")
	if len(list) != 1 || !strings.HasPrefix(list[0].Next[0], "start node 5") {
		t.Fatalf("got %s, want that node 5 is started first", text)
	}
	for _, r := range list[0].Remedies[1:] {
		if r.If == nil || r.If.Name != ifDisksLost || r.Loses != nil {
			t.Errorf("got %+v, want no loss, and the condition that the disk of node 5 is lost", r)
		}
	}
}
