package server

import (
	"context"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
)

func askSafety(n *Node) (status int, body string) {
	response := must(http.Get("http://" + n.Addr() + "/safez"))
	defer response.Body.Close()
	return response.StatusCode, string(must(io.ReadAll(response.Body)))
}

func TestSafetyNeedsNoLoginAndFailsAsSoonAsAVoterEnds(t *testing.T) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	configs := discoveringConfigs(t, 3)
	free := must(net.Listen("tcp", "127.0.0.1:0")) // a waiting node opens its port twice
	configs[0].APIListen = free.Addr().String()
	if err := free.Close(); err != nil {
		t.Fatal(err)
	}
	var nodes []*Node
	for _, c := range configs {
		nodes = append(nodes, startDiscovering(t, c))
	}
	n := nodes[0]
	if status, body := askSafety(n); status != http.StatusServiceUnavailable {
		t.Errorf("a waiting node: got %d %s", status, body)
	}
	must(Init(ctx, configs[0]))
	must(n.Call(ctx, "put", "greeting", "hello")) // waits for the cluster
	create := directory.Request{Verb: directory.Create, Name: "secret", Script: []byte(endUserScript)}
	must(n.Do(ctx, core.Request{Kind: core.RequestDirectory, Data: directory.Encode(create)}))
	for _, change := range []access.Change{
		{Op: access.AddUser, User: "ada", Grants: []access.Grant{{Role: access.Admin}}},
		{Op: access.Enable},
	} {
		data := access.Encode(access.Request{Change: &change})
		must(n.Do(ctx, core.Request{Kind: core.RequestAccess, Data: data}))
	}
	for status, body := askSafety(n); status != http.StatusOK; status, body = askSafety(n) {
		if ctx.Err() != nil {
			t.Fatalf("a healthy cluster: got %d %s", status, body)
		}
	}

	if err := nodes[2].Close(); err != nil {
		t.Fatal(err)
	}
	status, body := askSafety(n)
	if status != http.StatusServiceUnavailable || strings.Contains(body, "secret") {
		t.Errorf("without a voter: got %d %s", status, body)
	}
}
