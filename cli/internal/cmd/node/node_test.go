package node

import (
	"context"
	"log/slog"
	"os"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/config/pluginflags"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

// run parses a command line and returns the configuration of the node.
func run(t *testing.T, line string) (server.Config, exit.Code, string) {
	t.Helper()
	var config server.Config
	var out, err strings.Builder
	s := program.Streams{Out: &out, Err: &err}
	o := Options{Streams: s, Run: func(_ context.Context, c server.Config) error {
		config = c
		return nil
	}}
	words := append([]string{"raft-node"}, strings.Fields(line)...)
	code := program.Run(context.Background(), s, o.Command("raft-node"), words)
	return config, code, err.String()
}

// runConfig runs a command of the group config, and returns what it prints.
func runConfig(line string) (string, exit.Code, string) {
	var out, err strings.Builder
	s := program.Streams{Out: &out, Err: &err}
	words := append([]string{"raft-node", "config"}, strings.Fields(line)...)
	code := program.Run(context.Background(), s, New("raft-node", s), words)
	return out.String(), code, err.String()
}

// The library parses the variables of node too, of which config is a subcommand.
func TestSubcommandReadsVariablesAsTheNodeDoes(t *testing.T) {
	t.Setenv("RAFT_ID", "node1")
	t.Setenv("RAFT_ELECTION", "2s")
	if out, code, text := runConfig("print"); code != exit.OK || !strings.Contains(out, "2s") {
		t.Errorf("got %d, %s%s, want the election time 2s", code, out, text)
	}
}

func check(t *testing.T, got, want server.Config) {
	t.Helper()
	if got.Log == nil || got.Version == "" {
		t.Errorf("got log %v, version %q", got.Log, got.Version)
	}
	got.Log, got.Version, got.Monitor, got.OptionsOf = nil, "", nil, nil
	if !reflect.DeepEqual(got, want) {
		t.Errorf("got  %+v\nwant %+v", got, want)
	}
}

// defaultConfig is the configuration of a node with only --id.
func defaultConfig() server.Config {
	return server.Config{
		ID: 1, Cluster: "tidelock", Bind: "127.0.0.1", BasePort: 9000,
		Transports: []server.Plugin{{Name: "tcp", Options: map[string]string{}}},
		Store:      server.Plugin{Options: map[string]string{}},
		Machine:    server.Plugin{Name: "lua", Options: map[string]string{}},
		Tick:       10 * time.Millisecond, Election: 500 * time.Millisecond,
		CheckFiles: 24 * time.Hour,
	}
}

func TestStoreIsNamedOnlyIfItIsSet(t *testing.T) {
	t.Chdir(t.TempDir())
	text := "store = wal\n[store.bbolt]\nmap = 1MiB\n"
	if err := os.WriteFile("c.ini", []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	got, _, _ := run(t, "--id 1 --config c.ini")
	if former := got.OptionsOf("bbolt"); got.Store.Name != "wal" || former["map"] != "1MiB" {
		t.Errorf("got %+v, and %v for bbolt", got.Store, former)
	}
	got, _, _ = run(t, "--id 1 --store.wal.segment 1MiB")
	if got.Store.Name != "" || got.Store.Options["segment"] != "1MiB" {
		t.Errorf("without --store: got %+v", got.Store)
	}
}

func TestFlagsBecomeAConfig(t *testing.T) {
	got, code, text := run(t, "--id 1")
	if code != exit.OK {
		t.Fatal(text)
	}
	check(t, got, defaultConfig())

	got, code, text = run(t, "--id 1 --peers node2,3=h:7 --peer-apis 2=h:8 --data d --cluster c "+
		"--bind 0.0.0.0 --base-port 1000 --listen l:1 --advertise a:2 --api-listen i:3 --seed 9 "+
		"--api-connections 8 "+
		"--tick 1ms --heartbeat 2ms --election 30ms --snapshot-entries 5 --snapshot-bytes 1KiB "+
		"--trace-rpc --transport memory --store memory --script s.lua "+
		"--transport.memory.network n --machine.lua.readers=2 --store.wal.segment 1MiB")
	if code != exit.OK {
		t.Fatal(text)
	}
	check(t, got, server.Config{
		ID: 1, Peers: []server.Peer{{ID: 2, API: "h:8"}, {ID: 3, Addr: "h:7"}}, Dir: "d",
		Cluster: "c", Bind: "0.0.0.0", BasePort: 1000, Listen: "l:1", Advertise: "a:2",
		APIListen: "i:3", APIConnections: 8,
		Seed: 9, Tick: time.Millisecond, Heartbeat: 2 * time.Millisecond,
		Election: 30 * time.Millisecond, SnapshotEntries: 5, SnapshotBytes: 1024,
		TraceRPC: true, CheckFiles: 24 * time.Hour,
		Transports: []server.Plugin{
			{Name: "memory", Options: map[string]string{"network": "n"}},
		},
		Store: server.Plugin{Name: "memory", Options: map[string]string{}},
		Machine: server.Plugin{
			Name: "lua", Options: map[string]string{"script": "s.lua", "readers": "2"},
		},
	})
}

func TestSeveralTransportsHaveTheirOptions(t *testing.T) {
	got, code, text := run(t, "--id 1 --transport grpc,tcp --transport.tcp.retry-min 1s "+
		"--transport.grpc.retry-min 2s --transport.http.retry-min 3s --listen grpc://h:1,tcp://h:2")
	if code != exit.OK {
		t.Fatal(text)
	}
	want := defaultConfig()
	want.Listen = "grpc://h:1,tcp://h:2"
	want.Transports = []server.Plugin{
		{Name: "grpc", Options: map[string]string{"retry-min": "2s"}},
		{Name: "tcp", Options: map[string]string{"retry-min": "1s"}},
	}
	check(t, got, want)
}

func TestEnvironmentSuppliesFlagsAndIsOverruled(t *testing.T) {
	t.Setenv("RAFT_ID", "1")
	t.Setenv("RAFT_PRIORITY", "3")
	t.Setenv("RAFT_STORE_WAL_SEGMENT", "2MiB")
	got, code, text := run(t, "--priority 4")
	if code != exit.OK {
		t.Fatal(text)
	}
	want := defaultConfig()
	want.Priority = 4
	want.Store.Options["segment"] = "2MiB"
	check(t, got, want)
}

func TestEveryFlagHasAVariable(t *testing.T) {
	for _, f := range append(flags(), pluginflags.Of(plugins.Kinds...)...) {
		d := f.(cli.DocGenerationFlag)
		if len(d.GetEnvVars()) != 1 || d.GetUsage() == "" {
			t.Errorf("--%s: variables %v, usage %q", f.Names()[0], d.GetEnvVars(), d.GetUsage())
		}
	}
}

func TestTraceIsSeenUnlessALevelIsChosen(t *testing.T) {
	for line, want := range map[string]bool{
		"--id 1": false, "--id 1 --trace-rpc": true, "--id 1 --log-level debug": true,
		"--id 1 --trace-rpc --log-level warn": false,
	} {
		config, _, _ := run(t, line)
		if got := config.Log.Enabled(context.Background(), slog.LevelDebug); got != want {
			t.Errorf("%s: debug is %v, want %v", line, got, want)
		}
	}
}

func TestLinesThatCannotBe(t *testing.T) {
	const noID = "is not the id of a node; write ID=HOST:PORT, such as 2=127.0.0.1:9002"
	for line, want := range map[string]string{
		"--id x":  `--id must be a non-negative integer such as 2, got "x"`,
		"--id -1": `--id must be a non-negative integer such as 2, got "-1"`,
		"--id 1 2": `unexpected argument "2"; quote lists that have spaces, and turn a flag off as ` +
			"in --insecure=false",
		"--id 1 --peers a":      `--peers: "a" ` + noID,
		"--id 1 --join a":       `--join: "a" ` + noID,
		"--id 1 --log-level x":  `--log-level is "x", want debug, info, warn or error`,
		"--id 1 --log-format x": `--log-format is "x", want text or json`,
		"--id 1 --tick -1s":     `--tick must not be negative, got -1s`,
		"--id 1 --procs -1":     `--procs must not be negative, got -1`,
		"--id 1 --store.wal.x 1": `unknown flag --store.wal.x; flags: ` +
			`--store.wal.blocking-sync, --store.wal.max-record, --store.wal.segment`,
		"--id 1 --snapshot-bytes lots": `--snapshot-bytes: must be a size such as 4096, 512KiB, ` +
			`64MiB or 2GiB, got "lots"`,
	} {
		_, code, text := run(t, line)
		if code != exit.Usage || text != "raft-node: "+want+"\nTry: raft-node --help\n" {
			t.Errorf("%s: got code %d, %s\nwant %s", line, code, text, want)
		}
	}
}

// completed returns the configuration of a command line with its defaults.
func completed(t *testing.T, line string) server.Config {
	t.Helper()
	config, code, text := run(t, line)
	config, err := config.Complete()
	if code != exit.OK || err != nil {
		t.Fatalf("%s: %s%v", line, text, err)
	}
	return config
}

func TestHeartbeatFollowsElection(t *testing.T) {
	for flags, want := range map[string]string{
		"": "100ms", "--election 150ms": "30ms", "--election 170ms": "30ms", "--election 20ms": "10ms",
		"--election 5s": "100ms", "--tick 200ms": "200ms", "--election 150ms --heartbeat 70ms": "70ms",
	} {
		if got := completed(t, "--id 1 "+flags).Heartbeat.String(); got != want {
			t.Errorf("%s: got %s, want %s", flags, got, want)
		}
	}
}

func TestBindMayHaveBrackets(t *testing.T) {
	saved(t, "[nodes]\n1 = ::1")
	for _, flags := range []string{"--bind [::1]", "--bind ::1", "--bind [::1] --config c.ini"} {
		c := completed(t, "--id 1 "+flags)
		if c.APIListen != "[::1]:8101" || c.Advertise != "[::1]:9001" {
			t.Errorf("%s: got %s and %s", flags, c.APIListen, c.Advertise)
		}
	}
}
