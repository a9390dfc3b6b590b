package transporttest_test

import (
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/transporttest"
)

// TestRunSkipsWhatItHasNotChecked reads the log of Run from another process.
func TestRunSkipsWhatItHasNotChecked(t *testing.T) {
	const variable = "TRANSPORTTEST_SUITE"
	suites := map[string]transporttest.Suite{
		"own": {Open: opener(nil)}, "plugin": transporttest.Plugin("memory", nil),
	}
	if name := os.Getenv(variable); name != "" {
		suites[name].Run(t)
		return
	}
	for name, want := range map[string][]string{
		"own": {"--- SKIP: " + t.Name() + "/Identities", "not checked: only the suite of"},
		"plugin": {
			"--- PASS: " + t.Name() + "/Identities", "--- SKIP: " + t.Name() + "/TLS",
			"not checked: the transport has no options tls.cert",
		},
	} {
		child := exec.Command(os.Args[0], "-test.v", "-test.run="+t.Name()+"/(Identities|TLS)")
		child.Env = append(os.Environ(), variable+"="+name)
		out, err := child.CombinedOutput()
		for _, text := range want {
			if err != nil || !strings.Contains(string(out), text) {
				t.Errorf("%s: got %v\n%s\nwant %q", name, err, out, text)
			}
		}
	}
}

// The transport memory binds no port, so the system offers the same port again.
func TestPluginGivesNoAddressTwice(t *testing.T) {
	suite := transporttest.Plugin("memory", map[string]string{"network": t.Name()})
	given := map[core.Addr]bool{}
	for range 1000 {
		transport, addr, err := suite.Open(transporttest.Node{ID: 1, Cluster: 1}, &filter{})
		if err != nil || given[addr] {
			t.Fatalf("got %s, %v after %d addresses", addr, err, len(given))
		}
		given[addr] = true
		if err := transport.Close(); err != nil {
			t.Fatal(err)
		}
	}
}
