package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

func TestDefaultsOfDiscovery(t *testing.T) {
	host, err := os.Hostname()
	if err != nil {
		t.Fatal(err)
	}
	file := filepath.Join(t.TempDir(), "tidelock.ini")
	text := "persistent_state_path = /var/db\n[nodes]\n1 = 10.0.0.1\n2 = 10.0.0.2\n"
	if err := os.WriteFile(file, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	for line, want := range map[string]string{
		"--discover 127.0.0.1": "127.0.0.1:9000 127.0.0.1:9001 127.0.0.1:8101 data",
		"--discover 127.0.0.1:9100,127.0.0.2:9100 --bind 127.0.0.2 --data d": "127.0.0.2:9100 " +
			"127.0.0.2:9001 127.0.0.2:8101 d",
		"--discover db --insecure --advertise a": "0.0.0.0:9000 a:9001 0.0.0.0:8101 data",
		"--discover db --insecure --advertise a --config " + file: "0.0.0.0:9000 a:9001 " +
			"0.0.0.0:8101 /var/db",
		"--discover 10.0.0.1 --insecure --id 2 --config " + file: "10.0.0.2:9000 10.0.0.2:9002 " +
			"10.0.0.2:8102 /var/db/node2",
		"--discover db --insecure": "0.0.0.0:9000 " + host + ":9001 0.0.0.0:8101 data",
	} {
		c := completed(t, line)
		if got := fmt.Sprint(c.Discovery.Listen, " ", c.Advertise, " ", c.APIListen, " ",
			c.Dir); got != want || len(c.Peers) > 0 {
			t.Errorf("%s: got %s and peers %v\nwant %s", line, got, c.Peers, want)
		}
	}
}

func TestDiscoveryThatIsRefused(t *testing.T) {
	authority, err := securetest.New(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	tls := func(f secure.Files, err error) string {
		if err != nil {
			t.Fatal(err)
		}
		return fmt.Sprintf(" --advertise a --transport.tls.cert %s --transport.tls.key %s "+
			"--transport.tls.ca %s --api.tls.cert %[1]s --api.tls.key %[2]s", f.Cert, f.Key, f.CA)
	}
	const remote, local = "--discover 10.0.0.1", "--discover 127.0.0.1"
	for line, want := range map[string]string{
		remote + tls(authority.Shared()): "",
		remote + " --advertise a":        "other hosts reach 0.0.0.0:9001 and 0.0.0.0:8101",
		remote + tls(authority.Node(1)):  "needs the certificate that all nodes share",

		remote + tls(authority.Shared()) + " --transport.tls.mode optional": "without the mode optional",

		remote + " --insecure --bind 127.0.0.1":      "10.0.0.1:9000 cannot reach it",
		remote + " --insecure --advertise localhost": "which is loopback",

		local + " --api-listen :8101":       "other hosts reach :8101",
		local + " --id 1 --peers 2,3":       "so omit --peers",
		local + " --id 4 --join 2,3":        "so omit --join",
		local + " --listen 127.0.0.1:9000":  "because --listen is 127.0.0.1:9000",
		local + ",127.0.0.1:9100":           "name that of this node with --discover-listen",
		local + ":0":                        "is not a name or an IP address",
		local + " --replace-after 1s":       "--replace-after is 1s, want at least 5s",
		local + " --advertise 0.0.0.0:9001": "other nodes cannot reach this one",
		"--discover http://db":              "is not a name or an IP address",
		"--id 1 --learner":                  "--learner needs --discover",
	} {
		_, code, text := runConfig("check " + line)
		if (code == exit.OK) != (want == "") || !strings.Contains(text, want) {
			t.Errorf("%s: got code %d, %s\nwant %s", line, code, text, want)
		}
	}
}

// A value that equals the default for replicas still sets the time for the vote.
func TestReplaceAfterIsSetFromAnySource(t *testing.T) {
	file := filepath.Join(t.TempDir(), "tidelock.ini")
	if err := os.WriteFile(file, []byte("replace-after = 5m\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	check := func(flags string, want time.Duration) {
		t.Helper()
		if got := completed(t, "--discover 127.0.0.1"+flags).Discovery.ReplaceAfter; got != want {
			t.Errorf("%q: got %v, want %v", flags, got, want)
		}
	}
	check("", 0)
	check(" --replace-after 0", -1)
	check(" --replace-after 5m", 5*time.Minute)
	check(" --config "+file, 5*time.Minute)
	t.Setenv("RAFT_REPLACE_AFTER", "5m")
	check("", 5*time.Minute)
}
