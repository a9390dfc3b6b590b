package diagnose

import (
	"errors"
	"fmt"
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

// supporting returns a cluster at a level whose nodes support some levels.
func supporting(level core.FeatureLevel, supported ...core.FeatureLevel) []Node {
	w := healthyNodes()
	placed(w)
	for i := range w {
		g := groupOf(&w[i])
		g.FeatureLevel, w[i].Status.Version = level, fmt.Sprint("0.", supported[i])
		for j := range g.Members {
			if m := &g.Members[j]; i == 0 || i == j { // the leader knows all, a follower its own
				m.FeatureLevel, m.NewestLevel = min(level, supported[j]), supported[j]
			}
		}
	}
	return w
}

func TestReleaseOfAMemberDecidesWhetherItIsTooOld(t *testing.T) {
	type levels = []core.FeatureLevel
	for name, c := range map[string]struct {
		level     core.FeatureLevel
		supported levels
		want      string // in the remedies of the only finding; empty: there is no error
	}{
		"one of 0.9":        {9, levels{10, 10, 9}, "upgrade node 3 to 0.10 first"},
		"a leader of 0.9":   {9, levels{9, 9, 10}, "upgrade nodes 1 and 2 to 0.10 first"},
		"all of 0.9":        {9, levels{9, 9, 9}, "upgrade nodes 1, 2 and 3 to 0.10 first"},
		"0.9 after a raise": {10, levels{10, 10, 9}, "update the binary of node 3"},
		"0.10 at level 9":   {9, levels{10, 10, 10}, ""},
	} {
		w := supporting(c.level, c.supported...)
		findings, next := NewView(w).checkedFindings(), nextOfError(w, "version_skew")
		if Healthy(findings) != (c.want == "") || !strings.Contains(next, c.want) {
			t.Errorf("%s: got %+v, want %q", name, findings, c.want)
		}
		if c.level == 9 && len(findings) != 1 {
			t.Errorf("%s: got %+v, want one finding", name, findings)
		}
	}
}

func TestLeaderTellsOfAnOldMemberThatWasNotAsked(t *testing.T) {
	next := nextOfError(supporting(9, 10, 10, 9)[:2], "version_skew")
	if !strings.Contains(next, "upgrade node 3 to 0.10 first") {
		t.Errorf("got %q", next)
	}
}

func TestSurveyBeginsAtAMemberThatIsNotTooOld(t *testing.T) {
	w := supporting(9, 9, 9, 10)
	v := NewView(w)
	var asked []string
	v.Survey(t.Context(), func(endpoint string, _ []byte) ([]byte, error) {
		asked = append(asked, endpoint)
		return nil, errors.New("refused")
	})
	if asked[0] != w[2].Endpoint {
		t.Errorf("got %q, want %s first", asked, w[2].Endpoint)
	}
	if f := v.checkedFindings(); len(f) != 2 || f[1].Follows != "version_skew" {
		t.Errorf("got %+v, want that the failed survey follows from version_skew", f)
	}
}

// A leader of 0.9 raises no level while a member is silent. One of 0.10 does.
func TestNodeThatAwaitsTheRaiseGetsTheUpgradeOfItsLeader(t *testing.T) {
	w := supporting(8, 9, 10, 9)
	groupOf(&w[1]).UnreadyCause, groupOf(&w[1]).Unready = core.UnreadyOldLevel, "the reason"
	silent(w, 3)
	if next := nextOfError(w, "version_skew"); !strings.Contains(next, "upgrade node 1 to 0.10") {
		t.Errorf("got %q", next)
	}
}

func TestNodeBesideAnOldMemberGetsBothWaysToUpgrade(t *testing.T) {
	w := atLevel8(core.UnreadyOldMember, 2)
	w[1].Status.Version = "2"
	if findings := NewView(w).checkedFindings(); len(findings) != 1 {
		t.Errorf("got %+v, want no advice to finish the upgrade", findings)
	}
	next := nextOfError(w, "version_skew")
	for _, want := range []string{"restart node 2", "to 0.9 and 0.10 first", "stop all nodes, copy"} {
		if !strings.Contains(next, want) {
			t.Errorf("got %q, want %q", next, want)
		}
	}
}
