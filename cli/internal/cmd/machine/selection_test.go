package machine

import (
	"fmt"
	"net/url"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// textOf returns the text of a list of 1,000 tenants below the feature level of their cluster.
func textOf(t *testing.T, parameters url.Values) string {
	all := make(list, 1001)
	for i := range all {
		s := core.GroupStatus{
			Role: "leader", AppliedIndex: 1, Size: int64(i), FeatureLevel: 6, Machine: "shop v2 sha256:bb",
		}
		all[i] = machine{Name: fmt.Sprint("t-", i), State: "ready", Replicas: []core.NodeID{1}}
		switch {
		case i == 0:
			all[i].Name, s.Machine, s.FeatureLevel = core.DefaultMachine, "kv v4 sha256:aa", 7
		case i == 7:
			s.Machine = "shop v2 sha256:cc"
			all[i].add(replica{Node: 1, Role: "unreachable"}, nil)
		case i%100 == 0:
			s.Machine = "shop v1 sha256:dd"
		}
		all[i].add(replica{Node: 1}, &s)
	}
	s, err := diagnose.ParseSelection(parameters.Get)
	if err != nil {
		t.Fatal(err)
	}
	l := all.selected(s)
	l.hasSummary, l.hasSilent = true, parameters.Has("state")
	var out strings.Builder
	if err := l.Text(&out); err != nil {
		t.Fatal(err)
	}
	return out.String()
}

func TestSummaryCountsAllMatchingMachines(t *testing.T) {
	got := textOf(t, url.Values{"name": {"t-*"}, "sort": {"size"}, "limit": {"2"}})
	const want = `NAME    STATE  LEADER  REPLICAS  SCRIPT             SIZE
t-1000  ready  1       1         shop v1 sha256:dd  1000 B
t-999   ready  1       1         shop v2 sha256:bb  999 B
1000 of 1001 machines (2 shown), 489 KiB: 989 on shop v2 sha256:bb, 10 on shop v1, ` +
		"1 on shop v2 sha256:cc\n"
	if !strings.HasPrefix(got, want) {
		t.Errorf("got\n%swant\n%s", got, want)
	}
}

func TestListOfManyMachinesHasFewOtherLines(t *testing.T) {
	got := textOf(t, nil)
	if n := strings.Count(got, "\n"); n != 1+1001+1+maxSummarized+1 ||
		!strings.HasSuffix(got, "in all, 1000 machines are below the feature level of the cluster\n") {
		t.Errorf("got %d lines, which end with\n%s", n, got[len(got)-800:])
	}
}

func TestDegradedSelectsMachinesWithASilentReplica(t *testing.T) {
	got := textOf(t, url.Values{"state": {"degraded"}})
	if !strings.Contains(got, "\nt-7 ") || !strings.Contains(got, "\n1 of 1001 machines, 7 B: 1 on") {
		t.Errorf("got\n%s", got)
	}
	if !strings.Contains(got, " DEGRADED\n") || !strings.Contains(got, "7 B   node 1 unreachable\n") {
		t.Errorf("got no reason in\n%s", got)
	}
}
