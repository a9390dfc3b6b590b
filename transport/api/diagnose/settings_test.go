package diagnose

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestMembersMustAgreeInIssuersAndHaveZonesAlike(t *testing.T) {
	type issuers = []core.IssuerStatus
	none, app := issuers{}, issuers{{Name: "app", URL: "u", Audience: "a"}}
	claims := issuers{{Name: "app", URL: "u", Audience: "a", Claims: []string{"email"}}}
	for name, c := range map[string]struct {
		issuers [3]issuers
		zones   [3]string
		want    string
	}{
		"nothing set":        {issuers: [3]issuers{none, none, none}},
		"all set":            {[3]issuers{app, app, app}, [3]string{"a", "a", "b"}, ""},
		"an earlier version": {[3]issuers{app, app, nil}, [3]string{"a", "b", ""}, ""},
		"no issuer": {issuers: [3]issuers{app, app, none},
			want: "issuers_differ[3] node 3 lacks the issuer app"},
		"other claims": {issuers: [3]issuers{app, claims, app},
			want: "issuers_differ[1 2 3] the nodes differ in the issuer app"},
		"no zone": {[3]issuers{none, none, none}, [3]string{"", "a", ""},
			"zone_missing[1 3] nodes 1 and 3 lack a zone"},
	} {
		nodes, got := healthyNodes(), ""
		for i, n := range nodes {
			n.Status.Issuers, n.Status.Zone, n.Status.Access = c.issuers[i], c.zones[i], true
		}
		findings := NewView(nodes).checkedFindings()
		for _, f := range findings {
			got += fmt.Sprint(f.Cause, f.Nodes, " ", f.Text)
		}
		if !strings.HasPrefix(got, c.want) || len(findings) != min(len(c.want), 1) {
			t.Errorf("%s: got %q, want %q", name, got, c.want)
		}
	}
}
