package node

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

func TestJoiningNodeAcceptsTheClientAddressesOfAllNodes(t *testing.T) {
	peers, err := parsePeers("4=d:9004", "1=a:8101,4=d:8104", true)
	if err != nil || len(peers) != 1 || peers[0].API != "d:8104" {
		t.Errorf("got %v, %v, want only node 4, with its address for clients", peers, err)
	}
}

func TestInvalidPeers(t *testing.T) {
	const form = "write ID=HOST:PORT, such as 2=127.0.0.1:9002"
	for _, c := range []struct{ list, apis, text string }{
		{"x", "", `--peers: "x" is not the id of a node; ` + form},
		{"2,,3", "", `--peers: "" is not the id of a node; ` + form},
		{"-2", "", `--peers: "-2" is not the id of a node; ` + form},
		{"0", "", `--peers: "0" is not the id of a node; ` + form},
		{"2,2=h:1", "", `--peers: node 2 is listed twice`},
		{"2=host", "", `--peers: "host" is not host:port`},
		{"2=", "", `--peers: "" is not host:port`},
		{"2=h:70000", "", `--peers: "h:70000" has no port from 0 to 65535`},
		{"2=:9002", "", `--peers: ":9002" names no host`},
		{"2=0.0.0.0:9002", "", `--peers: "0.0.0.0:9002" names no host`},
		{"2", "3=h:1", `--peer-apis: node 3 is not one of --peers`},
		{"2", "2", `--peer-apis: "2" has no address, want id=host:port`},
		{"2", "2=h", `--peer-apis: "h" is not host:port`},
	} {
		peers, err := parsePeers(c.list, c.apis, false)
		if err == nil {
			_, err = server.Config{ID: 1, Peers: peers}.Complete()
		}
		err = ExitError(err)
		if !errors.Is(err, exit.ErrUsage) || err.Error() != c.text {
			t.Errorf("%s %s: got %v, want %s", c.list, c.apis, err, c.text)
		}
	}
}

func TestInvalidConfigsNameFlags(t *testing.T) {
	many := make([]server.Peer, core.MaxMembers)
	for i := range many {
		many[i].ID = core.NodeID(i + 2)
	}
	for _, c := range []struct {
		config server.Config
		text   string
	}{
		{server.Config{}, "--id is missing: set this node's id, 1 or higher"},
		{server.Config{ID: 1, Peers: []server.Peer{{ID: 1}}},
			"--peers: node 1 is this node; list only the others"},
		{server.Config{ID: 1, Peers: many}, "--peers: 65 nodes with this one, at most 64"},
		{server.Config{ID: 60000}, "--listen: node 60000 has no default port, because 9000+60000 " +
			"exceeds 65535; specify host:port"},
		{server.Config{ID: 60000, Listen: "h:1"}, "--api-listen: node 60000 has no default port, " +
			"because 8100+60000 exceeds 65535; specify host:port"},
		{server.Config{ID: 1, Peers: []server.Peer{{ID: 60000}}},
			"--peers: node 60000 has no default port, because 9000+60000 exceeds 65535; specify host:port"},
		{server.Config{ID: 1, BasePort: -1}, "--base-port is -1, want 1 to 65535"},
		{server.Config{ID: 1, Listen: "h"}, `--listen: "h" is not host:port`},
		{server.Config{ID: 1, APIListen: "h:x"}, `--api-listen: "h:x" has no port from 0 to 65535`},
		{server.Config{ID: 1, Bind: "::", Peers: []server.Peer{{ID: 2}}},
			"--listen: peers cannot reach [::]:9001 by that name; set --advertise " +
				"to an address that they can reach"},
		{server.Config{ID: 1, Tick: time.Microsecond}, "--tick is 1µs, want at least 1ms"},
		{server.Config{ID: 1, Heartbeat: 5 * time.Millisecond},
			"--heartbeat is 5ms, want at least one --tick, 10ms"},
		{server.Config{ID: 1, Bind: "h:1"}, `--bind: "h:1" is neither an IP address nor a name; ` +
			"set ports with --listen and --api-listen"},
		{server.Config{ID: 1, Election: 15 * time.Millisecond},
			"--election is 15ms, want at least two --tick, 20ms"},
		{server.Config{ID: 1, Election: 150 * time.Millisecond, Heartbeat: 100 * time.Millisecond},
			"--election is 150ms, want at least two --heartbeat, 200ms"},
		{server.Config{ID: 1, SnapshotEntries: -1}, "--snapshot-entries is -1, must not be negative"},
		{server.Config{ID: 1, SnapshotBytes: -1}, "--snapshot-bytes is -1, must not be negative"},
		{server.Config{ID: 1, Cluster: strings.Repeat("x", 65)}, "--cluster has 65 bytes, at most 64"},
	} {
		_, err := c.config.Complete()
		err = ExitError(err)
		if !errors.Is(err, exit.ErrUsage) || err.Error() != c.text {
			t.Errorf("got  %v\nwant %s", err, c.text)
		}
	}
}

func TestInvalidTransportsNameFlags(t *testing.T) {
	const listAll = ". List all addresses, and keep the port of the transport in use: " +
		"--listen tcp://HOST:PORT,grpc://HOST:PORT"
	for _, c := range []struct{ names, listen, advertise, peer, text string }{
		{"tcp,tcp", "", "", "", "--transport: tcp is listed twice"},
		{"tcp,grpc", "", "", "", "--listen: specify where transport grpc listens, in addition to tcp: " +
			"--listen 127.0.0.1:9001,grpc://HOST:PORT"},
		{"tcp,grpc", "grpc://127.0.0.1:9001", "", "", "--listen: transports tcp and grpc cannot both " +
			"listen on 127.0.0.1:9001; each needs its own port" + listAll},
		{"tcp,grpc", "grpc://0.0.0.0:9001", "", "", "--listen: transports tcp and grpc cannot both " +
			"listen on 0.0.0.0:9001; each needs its own port" + listAll},
		{"tcp,grpc", "grpc://a:1,grpc://b:1", "", "", "--listen: transport grpc cannot listen on " +
			"both a:1 and b:1; choose one"},
		{"tcp,grpc", "quic://a:1", "", "", "--listen: transport quic of quic://a:1 is not running; " +
			"running: tcp, grpc"},
		{"tcp,grpc", "grpc://a", "", "", `--listen: "grpc://a" is not host:port`},
		{"tcp", "://a:1", "", "", `--listen: "://a:1" is not host:port`},
		{"tcp", "", "quic://a:1", "", "--advertise: transport quic of quic://a:1 is not running; " +
			"running: tcp"},
		{"tcp", "", "", "quic://b:2", "--peers: transport quic of quic://b:2 is not running; " +
			"running: tcp"},
	} {
		config := server.Config{ID: 1, Listen: c.listen, Advertise: c.advertise}
		for name := range strings.SplitSeq(c.names, ",") {
			config.Transports = append(config.Transports, server.Plugin{Name: name})
		}
		if c.peer != "" {
			config.Peers = []server.Peer{{ID: 2, Addr: c.peer}}
		}
		_, err := config.Complete()
		if err = ExitError(err); !errors.Is(err, exit.ErrUsage) || err.Error() != c.text {
			t.Errorf("got  %v\nwant %s", err, c.text)
		}
	}
}

// TestFieldsHaveFlags checks that every flag that an error can name exists.
func TestFieldsHaveFlags(t *testing.T) {
	known := map[string]bool{}
	for _, f := range flags() {
		known["--"+f.Names()[0]] = true
	}
	for field := range flagNames {
		if !known[flagOf(field)] {
			t.Errorf("%s: there is no flag %s", field, flagOf(field))
		}
	}
}

// TestMissingFileIsNoUsageError, because systemd does not restart a node after such an error, and
// secrets may be mounted late.
func TestMissingFileIsNoUsageError(t *testing.T) {
	t.Chdir(t.TempDir())
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	dir := filepath.Join("data", "node1")
	check(os.MkdirAll(dir, 0o700))
	check(nodedir.NewIdentity(1, "tidelock", "wal").Write(vfs.OS(), dir))
	codeOf := func(line string) (exit.Code, string) {
		var text strings.Builder
		s := program.Streams{Out: &text, Err: &text}
		command := Options{Streams: s, Run: server.Run}.Command("raft-node")
		return program.Run(t.Context(), s, command, strings.Fields("raft-node "+line)), text.String()
	}
	const service = "[service.a]\nurl = https://127.0.0.1:7/\n"
	for _, file := range []string{
		"[api.tls]\ncert = none\nkey = none",
		"[transport.tls]\ncert = none\nkey = none\nca = none",
		"[transport.tcp]\ntls.cert = none\ntls.key = none\ntls.ca = none",
		"[routes]\nlisten = 127.0.0.1:8200\n[routes.tls]\ncert = none\nkey = none",
		service + "headers_file = none",
		service + "secret_file = none",
		service + "ca_file = none",
		"[webhook.a]\nscheme = standard\nsecret_file = none",
		"[issuer.a]\nurl = https://127.0.0.1:7\naudience = a\nca_file = none",
	} {
		check(os.WriteFile("c.ini", []byte(file+"\n"), 0o600))
		for line, want := range map[string]exit.Code{
			"--id 1 --data " + dir:              exit.Failed,
			"--discover 127.0.0.1":              exit.Failed,
			"--id 1 --data new":                 exit.Failed,
			"--discover 127.0.0.1 --data new":   exit.Failed,
			"config check --id 1 --data " + dir: exit.Usage,
		} {
			got, text := codeOf(line + " --config c.ini")
			if got != want || !strings.Contains(text, "no such file") {
				t.Errorf("%s, with %q: got %d, want %d: %s", line, file, got, want, text)
			}
		}
	}
	for line, want := range map[string]exit.Code{
		"--id 1 --data new":                 exit.Failed,
		"config check --id 1 --data new":    exit.Usage,
		"config check --id 1 --data " + dir: exit.OK,
	} {
		got, text := codeOf(line + " --script none.lua")
		if got != want || !strings.Contains(text, "no such file") {
			t.Errorf("%s, without its script: got %d, want %d: %s", line, got, want, text)
		}
	}
	if got, text := codeOf("--id 1 --tick 1us --data " + dir); got != exit.Usage {
		t.Errorf("an invalid flag: got %d: %s", got, text)
	}
}
