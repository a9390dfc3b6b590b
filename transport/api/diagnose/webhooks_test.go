package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestWebhooksThatAreMissingOrFail(t *testing.T) {
	type hook = core.WebhookStatus
	const missing = "webhook_missing[2] [node 2 refuses its deliveries with the status 503]"
	for _, c := range []struct {
		hook
		want string
	}{
		{hook{Name: "pay"}, ""}, {hook{Name: "pay", Machines: []string{"def*"}}, ""},
		{hook{Name: "other"}, missing}, {hook{Name: "pay", Machines: []string{"shop"}}, missing},
		{hook{Name: "pay", Failures: 2, FailingMS: 60_000}, ""},
		{hook{Name: "pay", Failures: 50, FailingMS: 9000}, ""},
		{hook{Name: "pay", Failures: 3, FailingMS: 10_000, Error: "wrong"},
			"webhook_fails[2] [node 2 has refused 3 in a row, within 10s: wrong]"},
		{hook{Name: "pay", Failures: 3, FailingMS: 10_000, IsUnsigned: true, Header: "X-Mac"}, ""},
		{hook{Name: "pay", Failures: 3, FailingMS: 10_000, IsUnsigned: true, Header: "X-Max"},
			"webhook_fails[2] [node 2 has verified none since it started, and 3 have come without the " +
				"header X-Max; they may be a stranger's]"},
		{hook{Name: "pay", Refusals: 2, RefusingMS: 60_000}, ""},
		{hook{Name: "pay", Refusals: 3, RefusingMS: 10_000, Refusal: "status 500"},
			"webhook_refused[2] [node 2 has refused 3 within 10s, the last with status 500]"},
		{hook{Name: "pay", SecretError: "empty"},
			"webhook_fails[2] [node 2 keeps its earlier secrets, and would not start: empty]"},
	} {
		nodes := healthyNodes()
		for _, n := range nodes {
			n.Status.ScriptWebhooks = []string{"pay"}
			n.Status.Webhooks = []hook{{Name: "pay", Header: "X-Mac", HasVerified: true}}
		}
		nodes[1].Status.Webhooks[0] = c.hook
		var got []string
		for _, f := range NewView(nodes).checkedFindings() {
			got = append(got, fmt.Sprintf("%s%v %v", f.Cause, f.Nodes, f.Evidence))
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%+v: got %q, want %q", c.hook, got, c.want)
		}
	}
}
