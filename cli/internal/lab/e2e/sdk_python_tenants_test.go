//go:build sdk

package e2e

import (
	"crypto/ed25519"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// startClaimSigner returns the URL of an issuer. GET returns its keys, and POST signs the body.
func startClaimSigner(t *testing.T) string {
	public, private, _ := ed25519.GenerateKey(nil) // never fails
	encode := base64.RawURLEncoding.EncodeToString
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method == http.MethodGet {
			fmt.Fprintf(w, `{"keys":[{"kty":"OKP","crv":"Ed25519","x":%q}]}`, encode(public))
			return
		}
		claims, _ := io.ReadAll(r.Body) // nodes reject a token with a part of them
		text := encode([]byte(`{"alg":"EdDSA"}`)) + "." + encode(claims)
		fmt.Fprint(w, text, ".", encode(ed25519.Sign(private, []byte(text))))
	}))
	t.Cleanup(server.Close)
	return server.URL
}

// TestSDKTenantsInPython runs the tests whose cluster transport/sdk/python/tests/tenants.py
// describes.
func TestSDKTenantsInPython(t *testing.T) {
	issuer := startClaimSigner(t)
	a := startUncalledApp(t, programs, 3, "--config", fileWith(t, "node.ini", fmt.Sprintf(
		"[issuer.app]\nurl = %s\nkeys_url = %[1]s\naudience = shop\nclaims = tenant\n", issuer)))
	a.says(t, "machine create tenant-0 --script "+appScript(t), exit.OK, "OK")
	tokens := a.enableAccess(t, "ann")
	for _, line := range []string{
		"role grant ann write --on-machine tenant-*",
		"user add app --no-password",
		"role grant app write --on command:* --on query:* --on topic:*",
		"role grant app write --on query:* --on-machine tenant-{org}",
	} {
		a.says(t, line+" --token-file "+fileWith(t, "root", tokens["root"]), exit.OK, "OK")
	}
	var urls []string
	for _, node := range a.Nodes() {
		urls = append(urls, "http://"+node.API)
	}
	line := []string{
		"TIDELOCK_URL=" + urls[0], "TIDELOCK_URLS=" + strings.Join(urls, " "),
		"TIDELOCK_OPEN_URL=" + startApp(t, programs, 1).urls[0], "TIDELOCK_ISSUER=" + issuer,
		"TIDELOCK_TOKENS=ann=" + tokens["ann"] + " root=" + tokens["root"],
		"TIDELOCK_CLIENT=" + filepath.Join(programs.dir, "raft-client"),
		"RAFT_ENDPOINTS=" + a.Endpoints(), "timeout", "5m", oldestPython(t), "-m", "unittest",
	}
	for _, part := range []string{"identities", "leaders", "sessions"} {
		t.Run(part, func(t *testing.T) {
			output, err := inSDK(t, slices.Concat(line, []string{"test_" + part})...).CombinedOutput()
			if err != nil || strings.Contains(string(output), "Traceback") { // also that of a thread
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
}
