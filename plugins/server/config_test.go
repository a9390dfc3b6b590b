package server

import (
	"errors"
	"reflect"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/persist/memory"
	"github.com/tidelock-raft/tidelock/persist/retained"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

func TestANodeNeedsNoMoreThanIDs(t *testing.T) {
	c, err := Config{ID: 1, Peers: []Peer{{ID: 3}, {ID: 2}}}.complete()
	if err != nil {
		t.Fatal(err)
	}
	if c.Dir != "data/node1" || c.listen[0] != "127.0.0.1:9001" || c.APIListen != "127.0.0.1:8101" ||
		c.Advertise != "127.0.0.1:9001" || c.Transports[0].Name != "tcp" || c.Store.Name != "wal" ||
		c.Machine.Name != "lua" || c.Cluster != "tidelock" || c.Log == nil {
		t.Errorf("got %+v", c)
	}
	p := &parts{config: c, clock: node.NewClock(), cluster: newCluster(c)}
	if got := p.cluster.APIAddr(3); got != "127.0.0.1:8103" {
		t.Errorf("API of peer 3 at %s", got)
	}
	if got := p.cluster.APIAddr(1) + p.cluster.APIAddr(9); got != "127.0.0.1:8101" {
		t.Errorf("APIs of 1 and 9 at %s", got)
	}
	m := c.Members()
	if err := m.Check(); err != nil || m.String() != "voters=1,2,3" {
		t.Errorf("got %v, %v", m, err)
	}
	if m.Members[1].Addr != "127.0.0.1:9002" {
		t.Errorf("peer 2 at %s", m.Members[1].Addr)
	}
	p.records = must(records.Open(records.Config{FS: vfs.OS(), Dir: t.TempDir(), Store: "wal"}))
	if err := p.records.Begin(memory.New(), node.NewClock()); err != nil {
		t.Fatal(err)
	}
	p.ended, p.retained = p.records.Wrap(nil), new(retained.Log)
	p.replicas = replicas.New(p.replicasConfig())
	n := p.nodeConfig(new(loading))
	if n.Engine.Raft.ElectionTicks != 50 || n.Engine.Raft.HeartbeatTicks != 10 ||
		n.Engine.Tick != 10_000_000 || n.Engine.Incarnation != p.records.Incarnation() {
		t.Errorf("got %+v", n.Engine)
	}
}

func TestPeersOnOtherHosts(t *testing.T) {
	peers := []Peer{{ID: 2, Addr: "b:9002"}, {ID: 3, Addr: "[::1]:7", API: "c:8"}}
	c, err := Config{ID: 1, Peers: peers, Bind: "0.0.0.0", Advertise: "a:9001"}.complete()
	if err != nil {
		t.Fatal(err)
	}
	want := []Peer{{2, "b:9002", "b:8102"}, {3, "[::1]:7", "c:8"}}
	if len(c.Peers) != 2 || c.Peers[0] != want[0] || c.Peers[1] != want[1] {
		t.Errorf("got %+v, want %+v", c.Peers, want)
	}
	if api := newCluster(c).APIAddr(1); c.listen[0] != "0.0.0.0:9001" || api != "" {
		t.Errorf("listens on %s, API at %q", c.listen, api)
	}
}

// TestConnectionsLeaveFilesForTheLog: a quarter of those that may be open.
func TestConnectionsLeaveFilesForTheLog(t *testing.T) {
	for _, c := range []struct{ wanted, files, got int }{
		{0, 1 << 20, 16_384}, {0, 1024, 768}, {768, 1024, 768}, {769, 1024, 0},
		{maxAPIConnections, 1 << 30, maxAPIConnections}, {maxAPIConnections + 1, 1 << 30, 0},
		{-1, 1024, 0},
	} {
		got, err := connections(c.wanted, c.files)
		if got != c.got || (err == nil) != (got > 0) || err != nil && !errors.Is(err, ErrConfig) {
			t.Errorf("%d wanted with %d files: got %d, %v, want %d", c.wanted, c.files, got, err, c.got)
		}
	}
	if got, err := (Config{ID: 1}).complete(); err != nil || got.APIConnections == 0 {
		t.Errorf("got %d, %v", got.APIConnections, err)
	}
}

// TestConfigErrorNamesFields checks the field, the text in Go and the text with other names.
func TestConfigErrorNamesFields(t *testing.T) {
	_, err := Config{ID: 1, Heartbeat: 1}.Complete()
	var invalid *ConfigError
	if !errors.As(err, &invalid) || !errors.Is(err, ErrConfig) || invalid.Field != "Heartbeat" {
		t.Fatalf("got %v", err)
	}
	if _, ok := reflect.TypeFor[Config]().FieldByName(string(invalid.Field)); !ok {
		t.Errorf("Config has no field %s", invalid.Field)
	}
	want := "server: Config.Heartbeat is 1ns, want at least one Config.Tick, 10ms"
	if err.Error() != want {
		t.Errorf("got  %v\nwant %s", err, want)
	}
	lower := func(f Field) string { return strings.ToLower(string(f)) }
	want = "heartbeat is 1ns, want at least one tick, 10ms"
	if got := invalid.Text(lower); got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}
