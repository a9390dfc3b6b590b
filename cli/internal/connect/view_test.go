package connect

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestAdvisedCurlReachesAGatewayAsTheClientHas(t *testing.T) {
	dir := t.TempDir()
	authority, err := securetest.New(dir)
	if err != nil {
		t.Fatal(err)
	}
	f, err := authority.Shared("g")
	if err != nil {
		t.Fatal(err)
	}
	secret := filepath.Join(dir, "secret")
	if err := os.WriteFile(secret, []byte("hidden"), 0o600); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct{ endpoint, flags, want, fill string }{
		{"g:1", "", "g:1", ""},
		{"g:1", "--user al --password-file " + secret, "--user al g:1", ""},
		{"g:1", "--tls --token-file " + secret, "-H Authorization: Bearer TOKEN https://g:1", "TOKEN"},
		{"g@10.0.0.1:1", "--tls", "--connect-to ::10.0.0.1:1 https://g:1", ""},
		{"h:1", "--tls.name g", "--connect-to ::h:1 https://g:1", ""},
		{"g:1", "--tls.ca " + f.CA + " --tls.cert " + f.Cert + " --tls.key " + f.Key,
			"--cacert " + f.CA + " --cert " + f.Cert + " --key " + f.Key + " https://g:1", ""},
	} {
		runWith(t, hosts{}.env(), "--endpoints "+c.endpoint+" "+c.flags, func(o Options) {
			gateway := diagnose.Node{Endpoint: c.endpoint, Status: &core.NodeStatus{Unreached: "none"}}
			step := o.ViewOf(t.Context(), []diagnose.Node{gateway}).Findings()[0].Remedies[0].Steps[0]
			got, want := strings.Join(step.Command, " "), "curl "+c.want+"/v1/cluster/why"
			if got != want || strings.Join(step.Fill, " ") != c.fill {
				t.Errorf("got %s with the placeholders %v, want %s", got, step.Fill, want)
			}
		})
	}
}
