package gateway_test

import (
	"errors"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/api/internal/hosttest"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

func TestServiceOfAMachineEndsWhenItIsIdleOrReplaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, n := hosttest.New(t), &node{conns: make(chan net.Conn), closed: make(chan struct{})}
		server, err := native.Serve(native.Config{
			Open: func(string, string) (net.Listener, error) { return n, nil }, History: h.History,
		}, h)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		c := &cluster{nodes: map[string]*node{"a": n}}
		g, err := gateway.New(client.Config{Endpoints: []string{"a"}, Dial: c.dial})
		if err != nil {
			t.Fatal(err)
		}
		defer g.Close()
		if _, err := g.OnMachine(t.Context(), "shop"); !errors.Is(err, core.ErrNoMachine) {
			t.Errorf("got %v, want no machine", err)
		}
		shop := func() core.MachineService {
			t.Helper()
			m, err := g.OnMachine(t.Context(), "shop")
			if err != nil {
				t.Fatal(err)
			}
			return m
		}
		endsWithin := func(m core.MachineService, d time.Duration) bool {
			select {
			case <-m.Dropped():
				return true
			case <-time.After(d):
				return false
			}
		}
		h.Create("shop", scripting.Default())
		first := shop()
		if endsWithin(first, 4*time.Minute) || shop() != first || endsWithin(first, 4*time.Minute) {
			t.Error("a machine in use was closed")
		}
		if !endsWithin(first, 2*time.Minute) || shop().History() != first.History() {
			t.Error("an idle machine was not closed, or has another history afterwards")
		}
		second := shop()
		h.Create("shop", scripting.Default())
		if !endsWithin(second, 3*time.Second) || shop().History() == second.History() {
			t.Error("the gateway stays with a machine that was replaced")
		}
		h.Create("desk", scripting.Default())
		_, err = g.OnMachine(t.Context(), "desk")
		conns := 0
		c.dialed.Range(func(_, _ any) bool { conns++; return true })
		if err != nil || conns != 2 {
			t.Errorf("got %v and %d connections, want one for default and one for the others", err, conns)
		}
	})
}

func TestPiecesOfAnUploadGoToOneNode(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		used := map[core.Index]bool{}
		for stream := range uint64(20) {
			nodes := map[core.Index]bool{}
			for _, verb := range []directory.Verb{directory.Upload, directory.Upload, directory.Restore} {
				data := directory.Encode(directory.Request{Verb: verb, Stream: stream + 1})
				reply, err := api.Do(t.Context(), c, core.Request{Kind: core.RequestDirectory, Data: data})
				nodes[reply.Index], used[reply.Index] = true, true
				if err != nil || len(nodes) > 1 {
					t.Fatalf("stream %d: got the nodes %v, %v", stream+1, nodes, err)
				}
			}
		}
		if len(used) == 1 {
			t.Error("all go to the leader, which may change")
		}
	})
}
