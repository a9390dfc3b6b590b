package diagnose

import (
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// atLevel8 returns a cluster at level 8 in which some nodes are not ready for a cause.
func atLevel8(cause string, ids ...core.NodeID) []Node {
	w := healthyNodes()
	placed(w)
	for i := range w {
		g := groupOf(&w[i])
		g.FeatureLevel = core.FeatureLevel8
		for j := range g.Members {
			g.Members[j].FeatureLevel = core.FeatureLevel8
		}
		if slices.Contains(ids, w[i].ID) {
			g.UnreadyCause, g.Unready = cause, "the reason"
		}
	}
	return w
}

// nextOfError returns the remedies of the error with a cause, or an empty string.
func nextOfError(w []Node, cause string) string {
	for _, f := range NewView(w).checkedFindings() {
		if f.Cause == cause && f.Severity == Error {
			return strings.Join(f.Next, "\n")
		}
	}
	return ""
}

func TestTransferIsAdvisedOnlyIfTheLeaderRefusesTheRaise(t *testing.T) {
	for name, c := range map[string]struct {
		waiting  []core.NodeID
		isSilent bool
		want     bool
	}{
		"old leader, silent member": {[]core.NodeID{2}, true, true},
		"old leader, all answer":    {[]core.NodeID{2}, false, false},
		"new leader, silent member": {[]core.NodeID{1, 2}, true, false},
		"no new node":               {nil, true, false},
	} {
		w := atLevel8(core.UnreadyOldLevel, c.waiting...)
		if c.isSilent {
			silent(w, 3)
		}
		next := nextOfError(w, "not_upgraded")
		if strings.Contains(next, "cluster transfer 2") != c.want {
			t.Errorf("%s: got %q", name, next)
		}
	}
}

func TestNodeBesideAnOldMemberGetsBothWaysToUpgrade(t *testing.T) {
	w := atLevel8(core.UnreadyOldMember, 2)
	w[1].Status.Version = "2"
	if findings := NewView(w).checkedFindings(); len(findings) != 1 {
		t.Errorf("got %+v, want no advice to finish the upgrade", findings)
	}
	next := nextOfError(w, "version_skew")
	for _, want := range []string{"restart node 2", "to 0.9 first", "stop all nodes, copy"} {
		if !strings.Contains(next, want) {
			t.Errorf("got %q, want %q", next, want)
		}
	}
}
