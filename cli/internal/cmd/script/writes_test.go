package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// convertingCluster returns a mock whose trial has two pages. verdict is the answer to
// reserved.Invariant.
func convertingCluster(verdict map[string]any) *connecttest.Cluster {
	cluster := cluster(nil)
	pages, others := 0, cluster.Answer
	cluster.Answer = func(call string) (any, error) {
		switch name := nameOf(call); {
		case name == reserved.Invariant:
			return verdict, nil
		case name != "@trial":
			return others(call)
		}
		page := map[string]any{"replaces": hash1, "language": 8, "rows": 1600, "invariant": true}
		page["writes"] = []any{map[string]any{
			"by": "convert", "collection": "kv", "rows": 1600, "changed": 1500,
			"fields":       []any{map[string]any{"field": "phone", "removed": 1500}},
			"other_fields": map[string]any{"added": 1},
		}}
		if pages++; pages == 1 {
			page["next"] = "kv:00"
		}
		return page, nil
	}
	return cluster
}

func TestPlanSumsThePages(t *testing.T) {
	const want = "reach\nconvert kv: 3,000 of 3,200 rows changed\n  phone: removed in 3,000 rows\n" +
		"  other fields: added 2 times\n"
	file := script(t, plainKV)
	got := convertingCluster(map[string]any{"why": ""}).Run(t, New, "", "script", "push", file,
		"--plan")
	if got.Code != exit.OK || !strings.HasSuffix(got.Out, want) {
		t.Errorf("got %+v, want %s", got, want)
	}
}

func TestPushFollowsTheVerdictOnTheInvariant(t *testing.T) {
	file := script(t, plainKV)
	verdict := func(v string) map[string]any { return map[string]any{"verdict": v, "why": "why"} }
	for name, c := range map[string]struct {
		verdict              map[string]any
		flag, calls, message string
		code                 exit.Code
	}{
		"holds":     {verdict(""), "--plan=false", "@invariant @push", "", exit.OK},
		"breaks":    {verdict("breaks"), "--plan=false", "@invariant", "why; nothing", exit.Refused},
		"in a plan": {verdict("breaks"), "--plan", "@invariant", "why; nothing", exit.Refused},
		"skipped":   {verdict("breaks"), "--skip-checks", "@push", "", exit.OK},
		"unchecked": {verdict("unchecked"), "--plan=false", "@invariant @push", "first: why", exit.OK},
	} {
		cluster := convertingCluster(c.verdict)
		got := cluster.Run(t, New, "", "script", "push", file, c.flag)
		if got.Code != c.code || !strings.HasSuffix(names(cluster), "@trial @trial "+c.calls) ||
			!strings.Contains(got.Out+got.Err, c.message) ||
			c.message == "" && strings.Contains(got.Err, "warning") {
			t.Errorf("%s: got %+v by %s", name, got, names(cluster))
		}
	}
}
