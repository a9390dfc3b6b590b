//go:build sdk

package e2e

import (
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
)

// oldestPython returns the path of the oldest Python that the package supports.
func oldestPython(t *testing.T) string {
	search := exec.CommandContext(t.Context(), "../../../../transport/sdk/oldest-python.sh")
	search.Stderr = t.Output()
	path, err := search.Output()
	if err != nil {
		t.Fatal(err)
	}
	return strings.TrimSpace(string(path))
}

// TestSDKInPython runs the tests in transport/sdk/python/tests. Most run on the oldest Python
// only, since the drivers use the usual one. support.py there describes their nodes.
func TestSDKInPython(t *testing.T) {
	certs := makeCertificates(t)
	flags := append(tlsFlags("api.tls", certs, "node-1"), "--script", appScript(t))
	common := []string{
		"TIDELOCK_OPEN_URL=" + startApp(t, programs, 1).urls[0],
		"TIDELOCK_TLS_URL=https://" + programs.Cluster(t, 1, flags...).Node(1).API,
		"TIDELOCK_CA=" + filepath.Join(certs, "ca.pem"),
	}
	run := func(t *testing.T, python string, tests ...string) {
		a := startApp(t, programs, 1)
		tokens := a.enableAccess(t, "ann", "bo")
		line := append([]string{"TIDELOCK_URL=" + a.urls[0],
			"TIDELOCK_TOKENS=ann=" + tokens["ann"] + " bo=" + tokens["bo"]}, common...)
		line = append(append(line, "timeout", "20m", python, "-m", "unittest"), tests...)
		output, err := inSDK(t, line...).CombinedOutput()
		t.Logf("%s", output)
		if err != nil || strings.Contains(string(output), "Traceback") { // also that of a thread
			t.Errorf("%s has failed: %v", python, err)
		}
	}
	both := []string{"test_values", "test_process", "test_tokens", "test_uplink"}
	t.Run("usual", func(t *testing.T) {
		run(t, python(), append(both, "test_exceptions", "test_gevent")...)
	})
	t.Run("oldest", func(t *testing.T) {
		run(t, oldestPython(t), append(both, "test_time", "test_order", "test_users", "test_growth",
			"test_views", "test_queues", "test_lone", "test_links", "test_shared", "test_client")...)
	})
}
