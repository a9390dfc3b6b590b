package client_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/login"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestTokenGoesToANodeThatHasTheKeys(t *testing.T) {
	nodes := newCluster(t, 3)
	nodes.follow(1)
	c := open(t, client.Config{Endpoints: nodes.addrs()})
	query := client.Request{Kind: core.RequestQuery, Credentials: &core.Credentials{Token: "a.b.c"}}
	if _, err := c.Do(t.Context(), query); err != nil {
		t.Fatal(err)
	}
	for _, n := range nodes[:2] {
		n.set(refuse(login.NoKeysError("the keys of the issuer app cannot be fetched")))
	}
	nodes[2].set(func(core.Request) *core.Reply { return &core.Reply{Leader: 1, Index: 9} })
	for range 3 {
		if reply, err := c.Do(t.Context(), query); err != nil || reply.Node != 3 {
			t.Fatalf("got node %d and %v, want node 3", reply.Node, err)
		}
	}
}
