package diagnose

import (
	"fmt"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestFindingsOfRequests(t *testing.T) {
	for _, c := range []struct {
		service   core.ServiceStatus
		hasGrants bool
		want      string
	}{
		{core.ServiceStatus{}, false, "[]"},
		{core.ServiceStatus{}, true, "[service_shared]"},
		{core.ServiceStatus{Machines: "*"}, true, "[]"},
		{core.ServiceStatus{Held: 2, Forbidden: 2}, false, "[calls_forbidden]"},
		{core.ServiceStatus{Held: 2, Forbidden: 1}, false, "[calls_forbidden calls_held]"},
	} {
		nodes := healthyNodes()
		c.service.Name, c.service.IsConfigured = "pay", true
		for _, n := range nodes {
			n.Status.Services, n.Status.HasMachineGrants = []core.ServiceStatus{c.service}, c.hasGrants
		}
		var got []string
		for _, f := range NewView(nodes).checkedFindings() {
			got = append(got, f.Cause)
		}
		if fmt.Sprint(got) != c.want {
			t.Errorf("%+v: got %v, want %s", c, got, c.want)
		}
	}
}
