package e2e

import (
	"context"
	"fmt"
	"net/http"
	"strings"
	"testing"
)

// increment adds 1 to the key n with an Idempotency-Key.
func (n *Node) increment(ctx context.Context, key string) (status int, text string, err error) {
	return n.ask(ctx, "POST", "/v1/commands/incr", `["n"]`,
		http.Header{"Idempotency-Key": {key}, "Raft-Timeout": {"2s"}})
}

// TestCommandWithKeyIsAppliedOnceWithoutItsLeader kills the leader while it has a command, and in
// every other round after its answer. The command is repeated at each node until it answers.
func TestCommandWithKeyIsAppliedOnceWithoutItsLeader(t *testing.T) {
	c := programs.Cluster(t, 3, "--snapshot-entries", "20")
	const rounds = 5
	for round := 1; round <= rounds; round++ {
		leader := c.Leader(t)
		key, want := fmt.Sprint("round ", round), fmt.Sprintf(`{"value":%d,`, round)
		sent := make(chan struct{})
		go func() { // its answer may be lost with the leader
			defer close(sent)
			_, _, _ = c.Node(leader).increment(t.Context(), key)
		}()
		if round%2 == 0 {
			<-sent
		}
		c.Node(leader).Kill(t)
		<-sent
		for _, n := range c.Nodes() {
			if n.ID == leader {
				n.Restart(t)
			}
			var text string
			Eventually(t, "an answer to the repeated command", func() bool {
				var status int
				status, text, _ = n.increment(t.Context(), key)
				return status == http.StatusOK
			})
			if !strings.HasPrefix(text, want) {
				t.Errorf("round %d, node %d: got %s, want %s", round, n.ID, text, want)
			}
		}
		for range 10 { // so that snapshots are taken in between
			c.Node(leader).http(t, "POST", "/set", `{"key":"other","value":1}`)
		}
	}
	c.Settled(t, 3)
}

// TestGatewayPassesKeysOn repeats a command through a gateway, before and after the leader is
// killed, and at a node.
func TestGatewayPassesKeysOn(t *testing.T) {
	c := programs.Cluster(t, 3)
	leader := c.Leader(t)
	address := fmt.Sprintf("127.0.0.1:%d", FreePorts(t, 1)[0])
	gateway := programs.Start(t, c.Dir, "tidelock", "gateway", "--listen", address,
		"--nodes", c.Endpoints())
	gateway.WaitFor(t, "gateway is running")
	behind := &Node{}
	behind.API = address
	for round, n := range []*Node{behind, behind, behind, c.Node(leader%3 + 1)} {
		if round == 2 {
			c.Node(leader).Kill(t)
		}
		var text string
		Eventually(t, "an answer", func() bool {
			var status int
			status, text, _ = n.increment(t.Context(), "same")
			return status == http.StatusOK
		})
		if !strings.HasPrefix(text, `{"value":1,`) {
			t.Errorf("round %d: got %s, want the first result", round, text)
		}
	}
}
