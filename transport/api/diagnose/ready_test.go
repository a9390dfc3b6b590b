package diagnose

import (
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestEachReasonOfAReplicaHasAFinding reads the reasons from their declaration.
func TestEachReasonOfAReplicaHasAFinding(t *testing.T) {
	source, err := os.ReadFile("../../../core/unready.go")
	reasons := regexp.MustCompile(`Unready\w+ += "(\w+)"`).FindAllStringSubmatch(string(source), -1)
	if err != nil || len(reasons) == 0 {
		t.Fatalf("got %d reasons, %v", len(reasons), err)
	}
	for _, found := range reasons {
		code := found[1]
		for cause, pick := range map[string]func(*hosting) *core.GroupStatus{
			"not_ready":         func(h *hosting) *core.GroupStatus { return groupOf(&h.nodes[1]) },
			"replica_not_ready": func(h *hosting) *core.GroupStatus { return &h.replica(0, 2).GroupStatus },
			"machine_no_leader": func(h *hosting) *core.GroupStatus {
				h.replica(0, 1).Role = "candidate"
				return &h.replica(0, 2).GroupStatus
			},
		} {
			h := newHosting()
			g := pick(h)
			g.UnreadyCause, g.Unready = code, "because of "+code
			if code == core.UnreadyOldMember && cause == "not_ready" {
				cause = "version_skew"
			}
			if code == core.UnreadyClosed && cause == "not_ready" {
				cause, g.Unready = "access_off", "is closed"
			}
			v := NewView(h.nodes)
			v.setCensus(&h.Census)
			if list, text := adviceOn(v, cause); !strings.Contains(text, g.Unready) ||
				len(list[0].Remedies) == 0 {
				t.Errorf("%s: got %q, want a finding %s with the reason and a remedy", code, text, cause)
			}
		}
	}
}

// HealthyNodes is for the tests that import package api, which imports this one.
func HealthyNodes() []Node { return healthyNodes() }
