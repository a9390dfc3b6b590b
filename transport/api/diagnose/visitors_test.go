package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestOnlyLastingRefusalsOfVisitorsAreAFinding(t *testing.T) {
	for ms, want := range map[int64]string{
		9000: "",
		10_000: "routes_refused[2] [within 10s, node 2 has refused 5 for a rate, 0 for a share, and 1 " +
			"for its limit of 64 connections; the last was of 192.0.2.1]",
	} {
		nodes, got := healthyNodes(), ""
		nodes[1].Status.RoutePort = &core.RoutePortStatus{
			MaxConnections: 64, Recent: core.RouteRefusals{Rate: 5, Connections: 1}, RefusingMS: ms,
			LastRefused: "192.0.2.1",
		}
		for _, f := range NewView(nodes).checkedFindings() {
			got += fmt.Sprintf("%s%v %v", f.Cause, f.Nodes, f.Evidence)
		}
		if got != want {
			t.Errorf("after %d ms: got %q, want %q", ms, got, want)
		}
	}
}

func TestFindingNamesAProxyThatIsNotListed(t *testing.T) {
	nodes := healthyNodes()
	nodes[1].Status.RoutePort = &core.RoutePortStatus{
		Recent: core.RouteRefusals{Rate: 5}, RefusingMS: 10_000, UnlistedProxy: "10.0.0.5",
	}
	got := fmt.Sprintf("%+v", NewView(nodes).checkedFindings())
	for text, want := range map[string]bool{
		"10.0.0.5 seems to be a proxy that is missing from proxies": true,
		"if 10.0.0.5 is your proxy, add it":                         true, "raise rate": false,
	} {
		if strings.Contains(got, text) != want {
			t.Errorf("%q in %s: got %t", text, got, !want)
		}
	}
}
