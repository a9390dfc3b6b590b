//go:build sdk

package e2e

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
)

// TestSDKUsesEachAddressOfAName runs the tests of names in both packages. They replace the
// resolver, and pass the connections of each address on to one of the nodes that start here.
func TestSDKUsesEachAddressOfAName(t *testing.T) {
	anyHost := []string{"--api.http.hosts", "*"}
	a := startApp(t, programs, 3, anyHost...)
	removed := a.Node(a.Leader(t)%3 + 1)
	a.says(t, fmt.Sprintf("cluster remove %d --force", removed.ID), exit.OK, "OK")
	a.says(t, "machine create shop --script "+appScript(t), exit.OK, "OK")

	alone := startApp(t, programs, 2, anyHost...)
	alone.Node(2).Kill(t)

	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	ca := filepath.Join(certs, "ca.pem")
	variables := []string{
		"TIDELOCK_URL=" + a.urls[0], "TIDELOCK_OPEN_URL=" + a.urls[0], "TIDELOCK_TOKENS=",
		"TIDELOCK_REMOVED_URL=http://" + removed.API,
		"TIDELOCK_CUT_OFF_URL=http://" + alone.Node(1).API,
		"TIDELOCK_TLS_URL=https://" + programs.Cluster(t, 1, flags...).Node(1).API,
		"TIDELOCK_CA=" + ca, "NODE_EXTRA_CA_CERTS=" + ca, "timeout", "5m",
	}
	for name, words := range map[string][]string{
		"python": {python(), "-m", "unittest", "test_addresses"},
		"node":   {"node", "addresses.test.mjs"},
	} {
		t.Run(name, func(t *testing.T) {
			output, err := inSDK(t, slices.Concat(variables, words)...).CombinedOutput()
			if err != nil || strings.Contains(string(output), "Traceback") { // also that of a thread
				t.Errorf("%v\n%s", err, output)
			}
		})
	}
}
