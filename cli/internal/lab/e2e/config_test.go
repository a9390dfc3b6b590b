package e2e

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestOneFileStartsFiveNodesAndAGateway starts all with the same file, and only --id besides.
func TestOneFileStartsFiveNodesAndAGateway(t *testing.T) {
	c := programs.newCluster(t, 5)
	var nodes, apis strings.Builder
	for _, n := range c.Nodes() {
		fmt.Fprintf(&nodes, "%d = %s\r\n", n.ID, n.Addr)
		fmt.Fprintf(&apis, "%d=%s ", n.ID, n.API)
	}
	front := &Node{}
	front.API = fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	text := "\ufeff# as saved on Windows\r\npersistent_state_path = state\r\nPeer_APIs = " +
		apis.String() + "\r\n\r\n[nodes]\r\n" + nodes.String() +
		"[store.wal]\r\nsegment = 1MiB ; small\r\n[Gateway]\r\ndrain_delay = 1h\r\nlisten = " + front.API
	if err := os.WriteFile(filepath.Join(c.Dir, "config.ini"), []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	check(t, programs.Start(t, c.Dir, "raft-node", "config", "check", "config.ini"), exit.OK,
		"OK nodes=1 2 3 4 5\n")
	gateway := programs.Start(t, c.Dir, "tidelock", "gateway", "--config", "config.ini")
	gateway.WaitFor(t, "gateway is running") // before its nodes
	for _, n := range c.Nodes() {
		n.args = []string{"--config", "config.ini", "--id", fmt.Sprint(n.ID)}
		n.Restart(t)
	}
	leader := c.Leader(t)
	c.Client(t, "set", "x", "1", "--target", fmt.Sprint("node", leader)).Want(t, exit.OK, "OK leader=")
	c.Settled(t, 5)
	for _, n := range c.Nodes() {
		dir := filepath.Join(c.Dir, "state", fmt.Sprint("node", n.ID))
		if _, err := os.Stat(dir); err != nil {
			t.Error(err)
		}
	}
	c.Node(leader).Kill(t)
	c.Leader(t)
	c.Client(t, "get", "x").Want(t, exit.OK, "1\n")

	check(t, programs.Start(t, c.Dir, "raft-client", "call", "incr", "n", "--endpoints", front.API,
		"--timeout", "30s"), exit.OK, "1 leader=")
	gateway.Signal(t, syscall.SIGTERM)
	gateway.WaitFor(t, "gateway is stopping")
	if status, _, err := front.ask(t.Context(), "GET", "/readyz", "", nil); status != 503 {
		t.Errorf("/readyz of a gateway that stops: got %d, %v", status, err)
	}
	if got := front.http(t, "GET", "/v1/queries/get?key=n", ""); !strings.Contains(got, `"value":1,`) {
		t.Errorf("a query by the names of parameters: got %s", got)
	}
}
