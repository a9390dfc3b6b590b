package diagnose

import (
	"reflect"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// forkMachine gives some replicas of m0 a longer history than the leader's, with another state.
func (h *hosting) forkMachine(nodes ...core.NodeID) {
	for _, id := range nodes {
		h.replica(0, 1).Members[id-1].Differs = true
		r := h.replica(0, id)
		r.Digest++
		r.CommitIndex += manyEntries
		r.AppliedIndex, r.LastIndex = r.CommitIndex, r.CommitIndex
	}
}

func TestForkedMachineHasOneFindingAndARemedyForEachSide(t *testing.T) {
	for _, c := range []struct {
		forked []core.NodeID
		kept   []core.NodeID // by remedy
	}{
		{[]core.NodeID{2}, []core.NodeID{1, 2}},
		{[]core.NodeID{2, 3}, []core.NodeID{2, 3, 1}},
	} {
		h := newHosting()
		h.forkMachine(c.forked...)
		found := h.view().checkedFindings()
		if len(found) != 1 || found[0].Cause != "other_entries" || len(found[0].Remedies) != len(c.kept) {
			t.Fatalf("forked %v: got %+v", c.forked, found)
		}
		for i, r := range found[0].Remedies {
			restore := r.Steps[len(r.Steps)-1].Command
			if r.Loses == nil || !slices.Equal(r.Loses.Machines, []string{"m0"}) ||
				slices.Contains(r.Loses.Nodes, c.kept[i]) ||
				!slices.Contains(restore, savedAs("m0", c.kept[i])) {
				t.Errorf("forked %v: got %+v, want to keep node %d", c.forked, r, c.kept[i])
			}
		}
	}
}

func TestForkedMachineIsNotReplacedWhileACopyIsUnknown(t *testing.T) {
	h := newHosting()
	h.forkMachine(2)
	h.kill(3)
	found, text := adviceOn(h.view(), "other_entries")
	if len(found) != 1 || strings.Contains(text, "drop") {
		t.Errorf("got %+v", found)
	}
}

func TestResyncNamesItsLossAndCopiesFirst(t *testing.T) {
	for cause, change := range map[string]func(*core.GroupStatus){
		"quarantined": func(g *core.GroupStatus) { g.Quarantined = &core.Quarantine{Index: 9} },
		"diverged":    func(g *core.GroupStatus) { g.Digest++ },
	} {
		h := newHosting()
		change(groupOf(&h.nodes[1]))
		change(&h.replica(4, 2).GroupStatus)
		found, text := adviceOn(h.view(), cause)
		if len(found) != 2 {
			t.Fatalf("%s: got %+v", cause, found)
		}
		for i, name := range []string{core.DefaultMachine, "m4"} {
			r, want := found[i].Remedies[0], &Loss{[]string{name}, []core.NodeID{2}}
			if !reflect.DeepEqual(r.Loses, want) || r.Steps[0].Act != actCopyData {
				t.Errorf("%s: got %+v, want a copy, and the loss %v", cause, r, want)
			}
		}
		if cause == "diverged" && !strings.Contains(text, "cluster transfer 2 --on-machine m4") {
			t.Errorf("got %s, want a transfer before the resync of the leader", text)
		}
	}
}

func TestLinkOfTheLeaderOfAMachineIsNotBetweenFollowers(t *testing.T) {
	h := newHosting()
	saysNeither := func() bool {
		v := h.view()
		return strings.Contains(strings.Join(v.partitionFinding(v.find(2), v.find(3)).Evidence, "\n"),
			"neither leads")
	}
	if !saysNeither() {
		t.Error("the finding does not say that neither leads")
	}
	h.only(0, 2)
	if saysNeither() {
		t.Error("the finding says that neither leads, but node 2 leads m0")
	}
}

func TestRecoveryOfAMachineSavesEachLogAfterARejoin(t *testing.T) {
	h := newHosting()
	v := h.view()
	var f Finding
	newAdviser(v, &f).adviseToRecoverMachine(v.machine("m0"), []core.NodeID{1, 2})
	r, all := f.Remedies[0], []core.NodeID{1, 2, 3}
	if save := r.Steps[0]; !slices.Equal(r.Loses.Nodes, all) || !slices.Equal(save.Nodes, all) ||
		save.Act != actCopyData || !slices.Contains(save.Command, "--to-end") {
		t.Errorf("got %+v, want that node 3 is saved, and may lose writes", r)
	}
	h.kill(1)
	h.kill(2)
	if got := rivalLogs(h.view().machine("m0").Replicas, []core.NodeID{1, 2}); got != nil {
		t.Errorf("got %v for a single survivor", got)
	}
}
