package node

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// shared is a file for all nodes of a cluster.
const shared = `base_port = 7001
persistent_state_path = state
priority = 3
peer-apis = 1=a:81,2=b:82

[nodes]
1 = a
2 = b:9

[store.wal]
segment = 2MiB
`

// saved writes a configuration file to the working directory, and returns its name.
func saved(t *testing.T, text string) string {
	t.Helper()
	t.Chdir(t.TempDir())
	if err := os.WriteFile("c.ini", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return "c.ini"
}

func TestFileSetsTheFlagsOfEachNode(t *testing.T) {
	saved(t, shared)
	want := defaultConfig()
	want.BasePort, want.Priority, want.Store.Options["segment"] = 7000, 3, "2MiB"
	want.Dir, want.Bind, want.Listen, want.Advertise = filepath.Join("state", "node1"), "a", "a:7001",
		"a:7001"
	want.APIListen, want.Peers = "a:81", []server.Peer{{ID: 2, Addr: "b:9", API: "b:82"}}
	got, code, text := run(t, "--config c.ini --id node1")
	if code != exit.OK {
		t.Fatal(text)
	}
	check(t, got, want)

	want.ID, want.Dir, want.APIListen = 2, filepath.Join("state", "node2"), "b:82"
	want.Bind, want.Listen, want.Advertise = "0.0.0.0", "0.0.0.0:9", "b:9"
	want.Peers = []server.Peer{{ID: 1, Addr: "a:7001", API: "a:81"}}
	if got, code, text = run(t, "--config c.ini --id 2 --bind 0.0.0.0"); code != exit.OK {
		t.Fatal(text)
	}
	check(t, got, want)
}

func TestFlagsAndVariablesOverruleTheFile(t *testing.T) {
	saved(t, "id = 1\npriority = 3\ntick = 5ms\n[store.wal]\nsegment = 2MiB\n")
	t.Setenv("RAFT_PRIORITY", "4")
	t.Setenv("RAFT_CONFIG", "c.ini")
	got, code, text := run(t, "--store.wal.segment 1MiB")
	if code != exit.OK || got.ID != 1 || got.Priority != 4 || got.Tick.String() != "5ms" ||
		got.Store.Options["segment"] != "1MiB" {
		t.Errorf("got %+v, %s", got, text)
	}
}

// TestNewNodeJoinsTheNodesOfTheFile also checks that ids get the addresses of the file.
func TestNewNodeJoinsTheNodesOfTheFile(t *testing.T) {
	saved(t, "[nodes]\n1 = a\n2 = b\n")
	got, code, text := run(t, "--config c.ini --id 3 --join 1,2")
	if code != exit.OK || !got.Join || fmt.Sprint(got.Peers) != "[{1 a:9001 } {2 b:9002 }]" {
		t.Errorf("got %+v, %s", got, text)
	}
}

func TestUnusedOptionsGetAWarning(t *testing.T) {
	for text, want := range map[string]string{
		"[store.wal]\nsegment = 2MiB":                 "",
		"[api.http]\nhosts = a":                       "",
		"store = memory\n[store.wal]\nsegment = 2MiB": "option=store.wal.segment store=memory",
		"api = native\n[api.http]\nhosts = a":         "option=api.http.hosts api=native",
		"trace-ratio = 0.5":                           "option=trace-ratio",
		"script = kv\n[machine.lua]\nscript = redis":  "option=machine.lua.script",
	} {
		_, code, log := run(t, "--id 1 --config "+saved(t, text))
		if code != exit.OK || !strings.Contains(log, want) || (log == "") != (want == "") {
			t.Errorf("%q: got %d and %q, want %q", text, code, log, want)
		}
	}
}

func TestGatewaySharesTheOptionsOfAPIs(t *testing.T) {
	const nodes = "[api.http]\nhosts = a\nlisten = :81\n[api.tls]\ncert = node.pem\n"
	const own = "[gateway]\napi.http.hosts = b\n"
	for _, c := range []struct{ text, flags, want string }{
		{nodes, "", "a"}, {nodes + own, "", "b"}, {own + nodes, "", "b"},
		{nodes + own, "--api.http.hosts c", "c"},
	} {
		var log strings.Builder
		var got string
		gateway := &cli.Command{Flags: GatewayFlags(), Action: func(c *cli.Context) error {
			_, err := ConfigureGateway(c)
			got = c.String("api.http.hosts") + c.String("api.http.listen") + c.String("api.tls.cert")
			return err
		}}
		words := strings.Fields("gateway --config " + saved(t, c.text) + " " + c.flags)
		program.Run(t.Context(), program.Streams{Out: &log, Err: &log}, gateway, words)
		if text := log.String(); got != c.want || strings.Count(text, "\n") != 2 ||
			!strings.Contains(text, "option=api.http.listen at=c.ini:") ||
			!strings.Contains(text, "option=api.tls.cert") {
			t.Errorf("%+v: got %q and\n%s", c, got, text)
		}
	}
}

func TestGatewayTakesTLSWithTheEndpointsOfTheFile(t *testing.T) {
	const nodes = "discover = db\n[api.tls]\ncert = node.pem\nca = ca.pem\n[gateway]\n"
	for _, c := range []struct{ own, flags, want string }{
		{"", "", "db:8101 true ca.pem"}, {"nodes = a:1", "", "a:1 true ca.pem"},
		{"tls.ca = own.pem", "", "db:8101 true own.pem"}, {"tls = false", "", "db:8101 false "},
		{"", "--nodes a:1", "a:1 false "},
	} {
		var got string
		gateway := &cli.Command{Flags: GatewayFlags(), Action: func(c *cli.Context) error {
			_, err := ConfigureGateway(c)
			got = c.String("nodes") + " " + c.String("tls") + " " + c.String("tls.ca")
			return err
		}}
		var log strings.Builder
		words := strings.Fields("gateway --config " + saved(t, nodes+c.own) + " " + c.flags)
		program.Run(t.Context(), program.Streams{Out: &log, Err: &log}, gateway, words)
		if got != c.want {
			t.Errorf("%+v: got %q\n%s", c, got, &log)
		}
	}
}

func TestSharedFileNeedsAnID(t *testing.T) {
	saved(t, shared)
	want := "--id is missing: choose one of the nodes 1 and 2 in c.ini"
	if _, code, text := run(t, "--config c.ini"); code != exit.Usage || !strings.Contains(text, want) {
		t.Errorf("got code %d, %s, want %s", code, text, want)
	}
}

func TestErrorsNameTheLineOfTheFile(t *testing.T) {
	for text, want := range map[string]string{
		"id = 1\ntick = 10":                "c.ini:2: tick must be a duration such as 500ms or 10s",
		"[nodes]\n1 = a\n2 = a:9001":       "c.ini:3: nodes 1 and 2 have the same address, a:9001",
		"tikc = 1s":                        "c.ini:1: unknown key tikc; did you mean tick?",
		"id = 4\n[nodes]\n1 = a":           "--id is 4, but c.ini has the nodes 1; add it to [nodes]",
		"id = 1\nlog-level = loud":         "want debug, info, warn or error (log-level: c.ini:2)",
		"id = 1\npeers = 2\njoin = 3":      "use only one of them (peers: c.ini:2; join: c.ini:3)",
		"id = 1\n\n[store.wal]\nsegment=x": "64MiB or 2GiB (store.wal.segment: c.ini:4)",
		"id = 1\nstore = wall":             "plugins/standard in the main package) (store: c.ini:2)",
		"id = 1\nheartbeat = 1ms": "node 1: --heartbeat is 1ms, want at least one --tick, 10ms " +
			"(heartbeat: c.ini:2)",
	} {
		saved(t, text)
		if out, code, got := runConfig("check c.ini"); code != exit.Usage || out != "" ||
			!strings.Contains(got, want) {
			t.Errorf("%q: got code %d, %s%s\nwant %s", text, code, out, got, want)
		}
	}
}

func TestCheckChecksEachNode(t *testing.T) {
	saved(t, shared)
	if out, code, text := runConfig("check c.ini --insecure"); out != "OK nodes=1 2\n" {
		t.Errorf("got code %d, %s%s", code, out, text)
	}
	saved(t, shared+"\n[transport.tcp]\ntls.cert = none.pem\n")
	if _, code, text := runConfig("check c.ini --id 2"); code == exit.OK ||
		!strings.Contains(text, "node 2: ") {
		t.Errorf("got code %d, %s", code, text)
	}
}

func TestCheckNeedsNoIDForAFileWithoutNodes(t *testing.T) {
	for file, want := range map[string]string{
		"base_port = 7001\npersistent_state_path = d": "OK nodes=1\n",
		"script = kv\n[routes]\nlisten = :8200":       "OK nodes=1\n",
		"peer-apis = 1=a:81,2=b:82,4=c:84":            "OK nodes=1 2 4\n",
		"join = 1,2,3":                                "OK nodes=4\n",
		"join = 1\npeer-apis = 1=a:81,2=b:82,3=c:83":  "OK nodes=2 3\n",

		"tick = 1ns":                "node 1: --tick",
		"peer-apis = 1=a:81,2=b:x":  "node 2: --api-listen",
		"peer-apis = 1=a:81,1=b:82": "node 1 is listed twice",
		"peers = 1,2,3":             "lists them in its section [nodes]",
	} {
		out, code, text := runConfig("check --insecure " + saved(t, file))
		if !strings.Contains(out+text, want) || (code == exit.OK) != strings.HasPrefix(want, "OK") {
			t.Errorf("%q: got code %d, %s%s, want %s", file, code, out, text, want)
		}
	}
}

// TestPrintPrintsAFileThatSetsTheSame prints a configuration, and reads what was printed.
func TestPrintPrintsAFileThatSetsTheSame(t *testing.T) {
	t.Setenv("RAFT_INSECURE", "true")
	saved(t, shared)
	out, code, text := runConfig("print c.ini --id 2 --cluster a;b --tick 5ms")
	for _, line := range []string{
		"id = 2                                     # --id", "cluster = a;b    ", "tick = 5ms    ",
		"base_port = 7001                           # c.ini:1", "1 = a       ", "# seed =      ",
		"# listen = b:9                             # c.ini:8", "# heartbeat = 100ms    ",
		"segment = 2MiB                             # c.ini:11", "# max-record = 64MiB     ",
	} {
		if code != exit.OK || !strings.Contains("\n"+out, "\n"+line) {
			t.Errorf("got code %d, %s%s\nwant the line %s", code, out, text, line)
		}
	}
	want, _, _ := run(t, "--config c.ini --id 2 --cluster a;b --tick 5ms")
	want.Log, want.Version, want.Monitor, want.OptionsOf = nil, "", nil, nil
	saved(t, out)
	got, code, text := run(t, "--config c.ini")
	if code != exit.OK {
		t.Fatal(text)
	}
	check(t, got, want)
}

func TestNodeOfAFileWithoutNodesSaysThatItIsAlone(t *testing.T) {
	const three = "base_address = 127.0.0.1\nbase_port = 9001\npersistent_state_path = state\n"
	for _, c := range []struct {
		text, flags string
		want        bool
	}{
		{three, "", true}, {three, "--peers 2", false}, {three + "id = 1", "", false},
		{three + "[nodes]\n1 = a", "", false}, {"priority = 1", "", false},
	} {
		_, code, log := run(t, "--id 1 --config "+saved(t, c.text)+" "+c.flags)
		if code != exit.OK || strings.Contains(log, "a cluster of its own") != c.want {
			t.Errorf("%q %s: got %d, %s; want a warning: %v", c.text, c.flags, code, log, c.want)
		}
	}
}
