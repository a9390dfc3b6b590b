package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestNodeWithoutFreshKeysIsNamed(t *testing.T) {
	type keys = core.IssuerKeys
	const none = "error issuer_no_keys[2] [node 2: "
	for _, c := range []struct {
		*keys
		want string
	}{
		{nil, ""}, {&keys{Usable: 1}, ""}, {&keys{FailingMS: 9000}, ""},
		{&keys{Usable: 1, FailingMS: 9000, Error: "down"}, ""},
		{&keys{FailingMS: 10000}, none + "the issuer has not answered for 10s]"},
		{&keys{FailingMS: 1000, Error: "down"}, none + "down; for 1s]"},
		{&keys{}, none + "the issuer publishes no key]"},
		{&keys{Ignored: []string{"a: short"}}, none + "no published key can be used, such as a: short]"},
		{&keys{Usable: 1, FailingMS: 10000, Error: "down", ValidMS: 60000},
			"warning issuer_keys_stale[2] [node 2: down; for 10s; its keys last another 1m0s]"},
	} {
		nodes := healthyNodes()
		for _, n := range nodes {
			n.Status.Access = true
			n.Status.Issuers = []core.IssuerStatus{{Name: "app", Keys: &keys{Usable: 1}}}
		}
		nodes[1].Status.Issuers[0].Keys = c.keys
		var got []string
		for _, f := range NewView(nodes).checkedFindings() {
			got = append(got, fmt.Sprintf("%s %s%v %v", f.Severity, f.Cause, f.Nodes, f.Evidence))
		}
		if strings.Join(got, "\n") != c.want {
			t.Errorf("%+v: got %q, want %q", c.keys, got, c.want)
		}
	}
}
