package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/directory"
)

// serve opens the port of the first nodes, each with a machine for shop.test, or with none.
func (h *hosting) serve(machines ...string) {
	for i, name := range machines {
		h.nodes[i].Status.Routes = ":8200"
		if name != "" {
			h.nodes[i].Status.RouteHosts = map[string]string{"shop.test": name}
		}
	}
}

func TestHostsAndPortsForRoutes(t *testing.T) {
	for i, c := range []struct {
		change func(*hosting)
		want   string
	}{
		{func(h *hosting) { h.serve("m1", "m1") }, ""},
		{func(h *hosting) { h.serve("m1", "m1", "") }, "hosts_differ[1 2 3] " +
			"[node 3: shop.test is the machine default nodes 1 and 2: shop.test is the machine m1]"},
		{func(h *hosting) { h.serve("m9", "m9") }, "routes_unserved[1 2] " +
			"[m9: the requests for shop.test get the status 503 at nodes 1 and 2]"},
		{func(h *hosting) { h.serve("m1"); h.changed(1, directory.Creating, 0) }, ""},
		{func(h *hosting) { h.nodes[0].Status.HasRoutes = true }, "routes_unserved[1 2 3] []"},
		{func(h *hosting) { h.replica(2, 1).HasRoutes = true }, "routes_unserved[1 2 3] []"},
		{func(h *hosting) { h.replica(2, 1).HasRoutes = true; h.serve("m2") }, ""},
		{func(h *hosting) { h.nodes[0].Status.HasRoutes = true; h.kill(3) }, ""},
	} {
		h := newHosting()
		c.change(h)
		var got []string
		for _, f := range h.view().checkedFindings() {
			if f.Cause != "down" {
				got = append(got, fmt.Sprintf("%s%v %v", f.Cause, f.Nodes, f.Evidence))
			}
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("case %d: got %q, want %q", i, got, c.want)
		}
	}
}
