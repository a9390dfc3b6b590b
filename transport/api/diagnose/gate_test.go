package diagnose

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// The gates, as they are printed.
const (
	bySafez = "before each stop of a node, wait until this exits with 0, on a node's host and with " +
		"its flags: tidelock ready --safe FLAGS"
	byStatus   = "before each stop of a node, wait until this exits with 0: tidelock cluster status"
	byLastLine = `before each stop of a node, wait until this does not say "do not stop a voter": ` +
		"tidelock cluster status"
)

// upgrading returns a cluster with the machines m0 and m1, in which node 1 has a newer version.
func upgrading() *hosting {
	h := hostingOf(2)
	h.nodes[0].Status.Version = "2"
	for i := range groupOf(&h.nodes[0]).Members {
		groupOf(&h.nodes[0]).Members[i].NewestLevel = core.FeatureLevel8
	}
	return h
}

// gateOf returns the gate in the advice on a cause, or nothing. The gate must precede the last step
// of its remedy.
func gateOf(t *testing.T, v *View, cause string) string {
	t.Helper()
	found, _ := adviceOn(v, cause)
	if len(found) == 0 {
		t.Fatalf("got %+v, want %s", v.checkedFindings(), cause)
	}
	for _, r := range found[0].Remedies {
		if at := slices.IndexFunc(r.Steps, Step.isGate); at >= 0 {
			if at != len(r.Steps)-2 {
				t.Errorf("got %+v, want the gate before the stop", r.Steps)
			}
			return r.Steps[at].line("", "")
		}
	}
	return ""
}

func TestUpgradeWaitsForAGateThatCanPass(t *testing.T) {
	for name, c := range map[string]struct {
		change func(h *hosting)
		want   string
	}{
		"all is well":    {func(*hosting) {}, bySafez},
		"a node is lost": {func(h *hosting) { h.kill(3) }, bySafez},
		"two voters": {func(h *hosting) {
			groupOf(&h.nodes[0]).Members[2].Role = "learner"
		}, byStatus},
		"a machine with one replica": {func(h *hosting) { h.only(1, 2) }, byStatus},
	} {
		h := upgrading()
		c.change(h)
		if got := gateOf(t, h.view(), "version_skew"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestOnlyHealthyVoterWaitsInTheRemedyOfAnError(t *testing.T) {
	for name, c := range map[string]struct {
		change func(h *hosting)
		want   string
	}{
		"healthy":                    {func(*hosting) {}, bySafez},
		"another node is lost":       {func(h *hosting) { h.kill(3) }, bySafez},
		"a machine with one replica": {func(h *hosting) { h.only(1, 3) }, byLastLine},
		"a replica has stalled": {func(h *hosting) {
			h.replica(1, 2).Stalled = core.StalledMemory
		}, ""},
	} {
		h := upgrading()
		h.nodes[1].Status.Logged = []core.LoggedProblem{{Part: "api", Text: "it fails"}}
		c.change(h)
		if got := gateOf(t, h.view(), "not_serving"); got != c.want {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}

func TestNodeWithoutAVoteIsRestartedAtOnce(t *testing.T) {
	for machines, want := range []string{"", byStatus} {
		h := hostingOf(machines)
		groupOf(&h.nodes[0]).Members[2].Role = "learner"
		h.nodes[2].Status.Memory = &core.MemoryStatus{UsedBytes: 2 << 20, SoftLimitBytes: 1 << 20}
		if got := gateOf(t, h.view(), "memory_low"); got != want {
			t.Errorf("%d machines: got %q, want %q", machines, got, want)
		}
	}
}

// TestNoWarningAdvisesARestartWithoutTheGate reads the texts, because an act may hide a restart.
func TestNoWarningAdvisesARestartWithoutTheGate(t *testing.T) {
	for _, c := range problems {
		w := healthyNodes()
		c.wrong(w)
		for _, f := range NewView(w).checkedFindings() {
			for _, r := range f.Remedies {
				for i, s := range r.Steps {
					restarts := strings.Contains(s.Text, "restart ")
					if f.Severity == Warning && restarts && (i == 0 || !r.Steps[i-1].isGate()) {
						t.Errorf("%s: got %q without a gate", f.Cause, s.Text)
					}
				}
			}
		}
	}
}

func TestMachineIsFragileIfItShouldTolerateAFailure(t *testing.T) {
	small := func(wanted int, isLater bool) func(*hosting) {
		return func(h *hosting) {
			h.only(1, 2)
			h.Directory.Groups[1].Wanted, h.Directory.Groups[1].WantedLater = wanted, isLater
		}
	}
	for name, c := range map[string]struct {
		change func(h *hosting)
		want   string
	}{
		"all is well":                {func(*hosting) {}, "[]"},
		"a node is lost":             {func(h *hosting) { h.kill(3) }, "[default m0 m1]"},
		"set to one replica":         {small(0, false), "[]"},
		"one of three replicas":      {small(3, false), "[m1]"},
		"the cluster has grown":      {small(3, true), "[m1]"},
		"the cluster is yet to grow": {small(5, true), "[]"},
		"two voters": {func(h *hosting) {
			small(3, false)(h)
			groupOf(&h.nodes[0]).Members[2].Role = "learner"
		}, "[]"},
	} {
		h := hostingOf(2)
		c.change(h)
		if got := fmt.Sprint(h.view().checkedOverview().Fragile); got != c.want {
			t.Errorf("%s: got %s, want %s", name, got, c.want)
		}
	}
}
