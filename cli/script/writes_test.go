package script

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connecttest"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// convertingCluster returns a mock whose trial has two pages, of which some come from nodes of
// release 0.7. verdict is the answer to reserved.Invariant; nil: the query is unknown.
func convertingCluster(earlierPages int, verdict map[string]any) *connecttest.Cluster {
	cluster := cluster(nil, false)
	pages, others := 0, cluster.Answer
	cluster.Answer = func(call string) (any, error) {
		switch name := nameOf(call); {
		case name == reserved.Invariant && verdict == nil:
			return nil, &core.Failure{Code: scripting.UnknownQuery}
		case name == reserved.Invariant:
			return verdict, nil
		case name != "@trial":
			return others(call)
		}
		page := map[string]any{"replaces": hash1, "language": 8, "rows": 1600}
		if pages++; pages == 1 {
			page["next"] = "kv:00"
		}
		if pages > earlierPages {
			page["invariant"], page["writes"] = true, []any{map[string]any{
				"by": "convert", "collection": "kv", "rows": 1600, "changed": 1500,
				"fields":       []any{map[string]any{"field": "phone", "removed": 1500}},
				"other_fields": map[string]any{"added": 1},
			}}
		}
		return page, nil
	}
	return cluster
}

func TestPlanSumsThePagesAndSaysWhatItLacks(t *testing.T) {
	file := script(t, string(scripting.Default().Text))
	for earlierPages, want := range []string{
		"reach\nconvert kv: 3,000 of 3,200 rows changed\n  phone: removed in 3,000 rows\n" +
			"  other fields: added 2 times\n",
		"changed (a sample of 1,600 rows)\n  phone: removed in 1,500 rows\n" +
			"  other fields: added 1 time\n",
		"kept out of reach\n",
	} {
		cluster := convertingCluster(earlierPages, map[string]any{"why": ""})
		got := cluster.Run(t, New, "", "script", "push", file, "--plan")
		warns := strings.Contains(got.Err, "the plan does not show what convert does")
		if got.Code != exit.OK || !strings.HasSuffix(got.Out, want) || warns != (earlierPages > 0) {
			t.Errorf("with %d pages of release 0.7: got %+v, want %s", earlierPages, got, want)
		}
	}
}

func TestPushFollowsTheVerdictOnTheInvariant(t *testing.T) {
	file := script(t, "-- invariant\n"+string(scripting.Default().Text))
	const planned = "@invariant @push(plan) @push"
	verdict := func(v string) map[string]any { return map[string]any{"verdict": v, "why": "why"} }
	for name, c := range map[string]struct {
		earlierPages         int
		verdict              map[string]any
		flag, calls, message string
		code                 exit.Code
	}{
		"holds":     {0, verdict(""), "--plan=false", planned, "", exit.OK},
		"breaks":    {0, verdict("breaks"), "--plan=false", "@invariant", "why; nothing", exit.Refused},
		"in a plan": {0, verdict("breaks"), "--plan", "@invariant", "--skip-checks", exit.Refused},
		"skipped":   {0, verdict("breaks"), "--skip-checks", "@push(plan) @push", "", exit.OK},
		"unchecked": {0, verdict("unchecked"), "--plan=false", planned, "first: why", exit.OK},
		"0.7":       {2, nil, "--plan=false", planned, "first: the node is of a", exit.OK},
	} {
		cluster := convertingCluster(c.earlierPages, c.verdict)
		got := cluster.Run(t, New, "", "script", "push", file, c.flag)
		if got.Code != c.code || !strings.HasSuffix(names(cluster), "@trial @trial "+c.calls) ||
			!strings.Contains(got.Out+got.Err, c.message) ||
			c.message == "" && strings.Contains(got.Err, "warning") {
			t.Errorf("%s: got %+v by %s", name, got, names(cluster))
		}
	}
}
