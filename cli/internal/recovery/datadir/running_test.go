package datadir

import (
	"cmp"
	"os"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// patience bounds every wait of these tests.
const patience = 20 * time.Second

var smallSegments = server.Plugin{Name: "wal", Options: map[string]string{"segment": "64KiB"}}

// running is a node that runs beside the test.
type running struct {
	*server.Node
	client *client.Client
}

// runForTest starts a node on free ports, unless it has an address for peers.
func runForTest(t *testing.T, c server.Config) *running {
	t.Helper()
	c.Listen, c.APIListen = cmp.Or(c.Listen, "127.0.0.1:0"), "127.0.0.1:0"
	c.Tick, c.Heartbeat, c.Election = time.Millisecond, 5*time.Millisecond, 20*time.Millisecond
	n, err := server.Start(t.Context(), c)
	if err != nil {
		t.Fatal(err)
	}
	r := &running{Node: n}
	if r.client, err = client.New(client.Config{
		Endpoints: []string{n.Addr()}, Timeout: patience,
	}); err != nil {
		t.Fatal(err)
	}
	return r
}

// do calls a command or a query of the machine.
func (r *running) do(t *testing.T, kind core.RequestKind, name string, args ...any) any {
	t.Helper()
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		t.Fatal(err)
	}
	reply, err := r.client.Do(t.Context(), client.Request{Kind: kind, Data: data})
	if err != nil {
		t.Fatal(err)
	}
	value, err := scripting.DecodeValue(reply.Value)
	if err != nil {
		t.Fatal(err)
	}
	return value
}

func (r *running) close(t *testing.T) {
	t.Helper()
	if err := closeAll(nil, r.client, r.Node); err != nil {
		t.Errorf("the node ended with %v", err)
	}
}

// restoreForTest restores the data directory of a node with this configuration.
func restoreForTest(t *testing.T, c server.Config, path string) (Restored, error) {
	t.Helper()
	c, err := c.Complete()
	if err != nil {
		t.Fatal(err)
	}
	return Restore(RestoreRequest{
		File: path, Dir: c.Dir, Cluster: c.Cluster, Members: c.Members(),
		Store: c.Store.Name, Machine: c.Machine.Name, Env: plugins.Env{Node: c.ID},
	})
}

func write(t *testing.T, path, content string) {
	t.Helper()
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
}
