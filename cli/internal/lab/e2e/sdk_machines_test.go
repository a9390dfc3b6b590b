//go:build sdk

package e2e

import (
	"fmt"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// tenants is a cluster with access control and some machines. The user ann may write to all, and bo
// only to the first.
type tenants struct {
	app
	variables []string
}

func startTenants(t *testing.T, nodes, machines int) tenants {
	a := startApp(t, programs, nodes)
	var names []string
	for i := range machines {
		names = append(names, fmt.Sprint("tenant-", i))
		a.says(t, "machine create "+names[i]+" --script "+appScript(t), exit.OK, "OK")
	}
	tokens := a.enableAccess(t, "ann", "bo")
	asRoot := " --token-file " + fileWith(t, "root", tokens["root"])
	a.says(t, "role grant ann write --on-machine tenant-*"+asRoot, exit.OK, "OK")
	a.says(t, "role grant bo write --on-machine "+names[0]+asRoot, exit.OK, "OK")
	return tenants{a, []string{"TIDELOCK_URL=" + a.urls[0],
		"TIDELOCK_MACHINES=" + strings.Join(names, " "),
		fmt.Sprintf("TIDELOCK_TOKENS=ann=%s bo=%s root=%s", tokens["ann"], tokens["bo"], tokens["root"]),
	}}
}

// run runs the Python and the JavaScript tests of a part, views or changes, at some URLs.
func (c tenants) run(t *testing.T, part string, urls ...string) {
	class := "test_machines." + strings.ToUpper(part[:1]) + part[1:]
	for _, words := range [][]string{
		{python(), "-m", "unittest", class}, {"node", "machines.test.mjs", part},
	} {
		line := append([]string{"TIDELOCK_URLS=" + strings.Join(urls, " ")}, c.variables...)
		output, err := inSDK(t, append(append(line, "timeout", "3m"), words...)...).CombinedOutput()
		if err != nil || strings.Contains(string(output), "Traceback") {
			t.Errorf("%s: %v\n%s", words[0], err, output)
		}
	}
}

func TestSDKViewsShareAClient(t *testing.T) {
	c := startTenants(t, 3, 6)
	t.Run("nodes", func(t *testing.T) { c.run(t, "views", c.urls...) })
	t.Run("gateway", func(t *testing.T) { c.run(t, "views", c.startGateway(t)) })
	t.Run("killed", func(t *testing.T) {
		c.Node(1).Kill(t)
		c.run(t, "views", c.urls...)
	})
}

func TestSDKCreatesAndDropsMachines(t *testing.T) {
	c := startTenants(t, 3, 1)
	t.Run("nodes", func(t *testing.T) { c.run(t, "changes", c.urls...) })
	t.Run("gateway", func(t *testing.T) { c.run(t, "changes", c.startGateway(t)) })
}

// TestSDKViewsInJavaScript runs the tests of views that need no node.
func TestSDKViewsInJavaScript(t *testing.T) {
	output, err := inSDK(t, "timeout", "5m", "node", "views.test.mjs").CombinedOutput()
	if err != nil {
		t.Errorf("%v\n%s", err, output)
	}
}
