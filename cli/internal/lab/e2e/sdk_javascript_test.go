//go:build sdk

package e2e

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestSDKTakesHintsInJavaScript runs the tests of leaders, histories and pauses on a mock clock.
func TestSDKTakesHintsInJavaScript(t *testing.T) {
	output, err := inSDK(t, "timeout", "3m", "node", "hints.test.mjs").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

func TestSDKKeepsTenantsApartInJavaScript(t *testing.T) {
	script, signer := filepath.Join(os.Getenv("TIDELOCK_SDK"), "tenants.lua"), serveSigner(t)
	config := fileWith(t, "node.ini", fmt.Sprintf(
		"[issuer.app]\nurl = %s\nkeys_url = %[1]s/keys\naudience = shop\nclaims = tenant\n", signer))
	c := programs.Cluster(t, 3, "--config", config, "--script", script)
	c.Leader(t)
	c.becomeAdmin(t)
	for _, line := range []string{
		"machine create org-x --script " + script, "user add app --role write --no-password",
		"role grant app write --on-machine org-{org}", "role grant app read --on topic:*",
		"access enable",
	} {
		c.says(t, line, exit.OK, "")
	}
	var urls []string
	for _, n := range c.Nodes() {
		urls = append(urls, "http://"+n.API)
	}
	output, err := inSDK(t, "TIDELOCK_URLS="+strings.Join(urls, " "), "TIDELOCK_ISSUER="+signer,
		"TIDELOCK_CLIENT="+filepath.Join(programs.dir, "raft-client"), "RAFT_ENDPOINTS="+c.Endpoints(),
		"timeout", "5m", "node", "tenants.test.mjs").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}

// serveSigner starts an issuer that signs the claims that are posted to /sign. It returns its URL.
func serveSigner(t *testing.T) string {
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	encode := base64.RawURLEncoding.EncodeToString
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/sign" {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public))
			return
		}
		claims, _ := io.ReadAll(r.Body) // a node rejects a token that is cut off
		signed := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(claims)
		fmt.Fprint(w, signed+"."+encode(ed25519.Sign(private, []byte(signed))))
	}))
	t.Cleanup(server.Close)
	return server.URL
}
