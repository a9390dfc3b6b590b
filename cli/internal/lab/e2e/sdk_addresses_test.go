//go:build sdk

package e2e

import (
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestSDKUsesEachAddressOfAName runs the tests of names in both packages. They replace the
// resolver, and pass the connections of each address on to one of the nodes that start here.
func TestSDKUsesEachAddressOfAName(t *testing.T) {
	anyHost := []string{"--api.http.hosts", "*"}
	a := startApp(t, programs, 3, anyHost...)
	removed := a.Node(a.Leader(t)%3 + 1)
	a.says(t, fmt.Sprintf("cluster remove %d --force", removed.ID), exit.OK, "OK")
	backup := filepath.Join(t.TempDir(), "backup")
	a.says(t, "cluster snapshot save "+backup, exit.OK, "OK")
	a.says(t, "machine create shop --script "+appScript(t), exit.OK, "OK")

	alone := startApp(t, programs, 2, anyHost...)
	alone.Node(2).Kill(t)

	other, locked := startApp(t, programs, 1, anyHost...), startApp(t, programs, 1, anyHost...)
	other.says(t, "machine create shop --script "+appScript(t), exit.OK, "OK")
	locked.enableAccess(t)
	restored := programs.Restored(t, 1, backup, anyHost...)
	restored.Leader(t)

	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	ca := filepath.Join(certs, "ca.pem")
	variables := []string{
		"TIDELOCK_URL=" + a.urls[0], "TIDELOCK_OPEN_URL=" + a.urls[0], "TIDELOCK_TOKENS=",
		"TIDELOCK_REMOVED_URL=http://" + removed.API,
		"TIDELOCK_CUT_OFF_URL=" + withoutHistory(t, "http://"+alone.Node(1).API),
		"TIDELOCK_BARE_URL=" + withoutHistory(t, a.urls[0]),
		"TIDELOCK_FILTERED_URL=" + withKnownHeaders(t, a.urls[0]),
		"TIDELOCK_FILTERED_OTHER_URL=" + withKnownHeaders(t, other.urls[0]),
		"TIDELOCK_FILTERED_RESTORED_URL=" + withKnownHeaders(t, "http://"+restored.Node(1).API),
		"TIDELOCK_OTHER_URL=" + other.urls[0], "TIDELOCK_LOCKED_URL=" + locked.urls[0],
		"TIDELOCK_RESTORED_URL=http://" + restored.Node(1).API,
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

// withKnownHeaders returns the URL of a proxy that passes requests on as they are, and drops the
// response headers that it does not know.
func withKnownHeaders(t *testing.T, node string) string {
	proxy := passTo(node)
	proxy.ModifyResponse = func(r *http.Response) error {
		maps.DeleteFunc(r.Header, func(name string, _ []string) bool {
			return strings.HasPrefix(name, "Raft-") || strings.HasPrefix(name, "X-")
		})
		return nil
	}
	server := httptest.NewServer(proxy)
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return server.URL
}

// withoutHistory returns the URL of a proxy that drops the header Raft-History in both directions.
func withoutHistory(t *testing.T, node string) string {
	proxy := passTo(node)
	proxy.ModifyResponse = func(r *http.Response) error {
		r.Header.Del("Raft-History")
		return nil
	}
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		r.Header.Del("Raft-History")
		proxy.ServeHTTP(w, r)
	}))
	t.Cleanup(func() { server.CloseClientConnections(); server.Close() })
	return server.URL
}
