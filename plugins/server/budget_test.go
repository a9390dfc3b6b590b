package server

import (
	"context"
	"errors"
	"io"
	"net/http"
	"runtime"
	"strings"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/protobuf/types/known/structpb"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// withBudget serves all APIs of a node that has the keys small and big.
func withBudget(t *testing.T) (*core.Budget, string, apipb.MachineClient) {
	n, budget := startForTest(t), core.NewBudget(8<<20)
	must(n.Call(t.Context(), "put", "small", "x"))
	must(n.Call(t.Context(), "put", "big", strings.Repeat("x", 900_000)))
	s := must(clients.Serve(clients.Config{
		Listen: "127.0.0.1:0", Env: plugins.Env{Clients: &plugins.Clients{Budget: budget}},
	}, n))
	t.Cleanup(func() { _ = s.Close() })
	// Windows of a fixed size do not grow, so that a large reply waits in the server until it is read.
	conn := must(grpc.NewClient(s.Addr(), grpc.WithTransportCredentials(insecure.NewCredentials()),
		grpc.WithStaticStreamWindowSize(1<<16)))
	t.Cleanup(func() { _ = conn.Close() })
	return budget, s.Addr(), apipb.NewMachineClient(conn)
}

func get(key string) *apipb.Request {
	return &apipb.Request{Name: "get", Args: []*structpb.Value{structpb.NewStringValue(key)}}
}

// waitForUse waits until a budget is in use, or until it is not.
func waitForUse(t *testing.T, b *core.Budget, want bool) {
	t.Helper()
	for deadline := time.After(patience); b.Used() > core.SmallBytes != want; runtime.GC() {
		select {
		case <-deadline:
			t.Fatalf("%d bytes are counted; in use: want %t", b.Used(), want)
		case <-time.After(10 * time.Millisecond):
		}
	}
}

func TestAllAPIsShareOneBudget(t *testing.T) {
	budget, address, machine := withBudget(t)
	web := func(method, path, body string) error {
		response := must(http.DefaultClient.Do(
			must(http.NewRequest(method, "http://"+address+path, strings.NewReader(body)))))
		defer response.Body.Close()
		if response.StatusCode != http.StatusOK {
			return errors.New(string(must(io.ReadAll(response.Body))))
		}
		return nil
	}
	calls := map[string]func(key string) error{
		"HTTP query": func(key string) error { return web("GET", "/get?key="+key, "") },
		"HTTP stream": func(key string) error {
			return web("POST", "/v1/queries/get?follow", `["`+key+`"]`)
		},
		"HTTP body": func(key string) error {
			spaces := map[string]int{"big": 2 * core.SmallBytes}[key]
			return web("POST", "/set", strings.Repeat(" ", spaces)+`["k",1]`)
		},
		"gRPC query": func(key string) error {
			_, err := machine.Query(t.Context(), get(key))
			return err
		},
		"gRPC stream": func(key string) error {
			ctx, cancel := context.WithCancel(t.Context())
			defer cancel()
			_, err := must(machine.Follow(ctx, get(key))).Recv()
			return err
		},
	}
	for name, call := range calls {
		if err := call("big"); err != nil {
			t.Errorf("%s: %v", name, err)
		}
	}
	waitForUse(t, budget, false)
	budget.Add(16 << 20) // as other clients would
	for name, call := range calls {
		if err := call("small"); err != nil {
			t.Errorf("%s, small: %v", name, err)
		}
		if err := call("big"); err == nil || !strings.Contains(err.Error(), "more than 8388608 bytes") {
			t.Errorf("%s, big: got %v, want a refusal that names the limit", name, err)
		}
	}
	native := must(client.New(client.Config{Endpoints: []string{address}, Timeout: patience}))
	defer native.Close()
	if got := must(native.Status(t.Context(), address)).Clients.HeldBytes; got < 16<<20 {
		t.Errorf("the status has %d bytes, want those of all APIs", got)
	}
}

func TestUnreadReplyOfGRPCIsCounted(t *testing.T) {
	budget, _, machine := withBudget(t)
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	must(machine.Follow(ctx, get("big")))
	waitForUse(t, budget, true)
	cancel()
	waitForUse(t, budget, false)
}
