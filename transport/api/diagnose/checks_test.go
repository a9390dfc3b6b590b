package diagnose_test

import (
	"slices"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// TestEachCheckOfReadinessHasAFinding fails each check of /readyz at node 2.
func TestEachCheckOfReadinessHasAFinding(t *testing.T) {
	group := (*diagnose.Node).Group
	quarantine := func(n *diagnose.Node) { group(n).Quarantined = new(core.Quarantine) }
	cases := map[string]struct {
		fail  func(*diagnose.Node)
		cause string
	}{
		"running":  {func(n *diagnose.Node) { n.Status.Groups = nil }, "api_unreachable"},
		"leader":   {func(n *diagnose.Node) { group(n).Leader = 0 }, "not_ready"},
		"replica":  {func(n *diagnose.Node) { group(n).CommitIndex = 20_000 }, "lagging"},
		"requests": {func(n *diagnose.Node) { group(n).Role = "removed" }, "removed"},
		"state":    {quarantine, "quarantined"},
		"disk":     {func(n *diagnose.Node) { n.Status.Disk.State = core.DiskHung }, "disk_hung"},
	}
	checks, _ := api.Checks(*diagnose.HealthyNodes()[1].Status, false)
	for i, check := range checks {
		c, ok := cases[check.Name]
		if !ok {
			t.Fatalf("the check %s needs a case", check.Name)
		}
		w := diagnose.HealthyNodes()
		c.fail(&w[1])
		after, _ := api.Checks(*w[1].Status, false)
		found := diagnose.NewView(w).Findings()
		hasCause := func(f diagnose.Finding) bool { return f.Cause == c.cause }
		if after[i].OK || !slices.ContainsFunc(found, hasCause) {
			t.Errorf("%s: got %+v and %v, want %s", check.Name, after[i], found, c.cause)
		}
	}
}
