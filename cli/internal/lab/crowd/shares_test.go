package main

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/metadata"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api/apipb"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	native "github.com/tidelock-raft/tidelock/transport/client"
)

// calls is a service with the command call, which a function answers.
type calls func(core.Request)

func (answer calls) Submit(requests []core.Request) {
	for _, r := range requests {
		h, _, _ := session.Decode(r.Data)
		switch {
		case r.Kind == core.RequestSession && h.Op != session.OpCommand:
			r.Caller.Replied(r.Token, core.Reply{Index: 1, Result: core.Result{
				Value: binary.BigEndian.AppendUint64(nil, 1),
			}})
		case r.Kind.IsCommand() && bytes.Contains(r.Data, []byte("\xa4call")):
			answer(r)
		default:
			r.Caller.Replied(r.Token, core.Reply{Index: 1, Result: core.Result{
				Failure: &core.Failure{Code: "unknown_query"},
			}})
		}
	}
}

func (calls) Status() core.NodeStatus {
	return core.NodeStatus{Node: 1, Cluster: 1, Groups: []core.GroupStatus{
		{Group: core.DefaultGroup, Role: "leader", Leader: 1, AppliedIndex: 1},
	}}
}

func (calls) Describe() core.Description {
	return core.Description{Functions: []core.Function{{Name: "call", Parameters: []string{"x"}}}}
}

func succeed(r core.Request) {
	r.Caller.Replied(r.Token, core.Reply{Index: 1, Result: core.Result{Value: value.AppendNil(nil)}})
}

// serve serves all APIs, and returns their address.
func serve(t *testing.T, s core.Service, b *core.Budget, redisTimeout string) string {
	server, err := clients.Serve(clients.Config{
		Listen: "127.0.0.1:0", APIs: []clients.API{{Name: "native"}, {Name: "http"}, {Name: "grpc"},
			{Name: "redis", Options: map[string]string{"timeout": redisTimeout}}},
		Env: plugins.Env{Clients: &plugins.Clients{MaxRequestBytes: engine.MaxCommandBytes, Budget: b}},
	}, s)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = server.Close() })
	return server.Addr()
}

// callAs sends a call with a token on a new connection. The channel receives its outcome.
func callAs(t *testing.T, address string, p protocol, token string, c call) <-chan string {
	link, err := net.Dial("tcp", address)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = link.Close() })
	one, request, replies := p.connect(link), p.encode(c), 1
	switch p.name {
	case "native":
		r := wire.Request{ID: 1, Op: wire.OpCommand, Group: core.DefaultGroup}
		r.Data = appendAny(nil, append([]any{c.name}, c.args...))
		r.Credentials, _ = wire.EncodeCredentials(core.Credentials{Token: token})
		request = r.AppendFrame(nil)
	case "http":
		request = bytes.Replace(request, []byte("Host:"),
			[]byte("Authorization: Bearer "+token+"\r\nHost:"), 1)
	case "grpc":
		one.(*grpcClient).token = token
	case "redis":
		request, replies = slices.Concat(p.encode(command("auth", token)), request), 2
	}
	outcome := make(chan string, 1)
	go func() { // ends with the connection
		_ = one.send(request) // a refusal may come before its end
		body, err := one.receive()
		if replies == 2 && err == nil {
			body, err = one.receive()
		}
		if err != nil {
			body.Error = err.Error()
		}
		outcome <- strings.TrimSpace(body.Error + " " + body.Message)
	}()
	return outcome
}

func TestOneUserLeavesMemoryToOthersInEveryAPI(t *testing.T) {
	const limit = 32 << 20
	large := command("call", text(250_000))
	for _, p := range protocols {
		t.Run(p.name, func(t *testing.T) {
			budget, parked := core.NewBudget(limit), make(chan core.Request, 1)
			address := serve(t, calls(func(r core.Request) {
				if r.Credentials.Token == "bob" {
					parked <- r
				} else {
					succeed(r)
				}
			}), budget, "1m")
			for refusal := ""; refusal == ""; {
				select {
				case r := <-parked:
					defer succeed(r)
				case refusal = <-callAs(t, address, p, "bob", large):
					if !strings.Contains(refusal, overBudget) {
						t.Fatalf("bob: %s", refusal)
					}
				}
			}
			if used := budget.Used(); used < limit/3 || budget.IsShort() {
				t.Errorf("bob is refused with %d of %d bytes", used, limit)
			}
			if got := <-callAs(t, address, p, "ann", large); got != "" {
				t.Errorf("ann: %s", got)
			}
		})
	}
}

// comebacks make a call that is refused, and return the time in the refusal.
var comebacks = []struct {
	api, want string
	ask       func(t *testing.T, address string) string
}{
	{"native", "1m29.5s", func(t *testing.T, address string) string {
		c, _ := native.New(native.Config{Endpoints: []string{address}, Timeout: time.Minute})
		defer c.Close()
		_, err := c.Do(t.Context(), native.Request{Data: appendAny(nil, []any{"call", "x"})})
		if !errors.Is(err, core.ErrBusy) {
			return fmt.Sprint(err)
		}
		return core.RetryAfter(err).String()
	}},
	{"http", "503 90", func(_ *testing.T, address string) string {
		response, err := http.Post("http://"+address+"/v1/commands/call", "application/json",
			strings.NewReader(`["x"]`))
		if err != nil {
			return err.Error()
		}
		defer response.Body.Close()
		_, _ = io.Copy(io.Discard, response.Body)
		return fmt.Sprint(response.StatusCode, " ", response.Header.Get("Retry-After"))
	}},
	{"grpc", "[89500]", func(t *testing.T, address string) string {
		c, _ := grpc.NewClient(address, grpc.WithTransportCredentials(insecure.NewCredentials()))
		defer c.Close()
		var trailer metadata.MD
		_, _ = apipb.NewMachineClient(c).Call(t.Context(), &apipb.Request{Name: "call"},
			grpc.Trailer(&trailer))
		return fmt.Sprint(trailer["grpc-retry-pushback-ms"])
	}},
	{"redis", "; retry after 89500 ms", func(t *testing.T, address string) string {
		return <-callAs(t, address, protocols[3], "ann", command("call", "x"))
	}},
}

func TestRefusalSaysWhenToComeBackInEveryAPI(t *testing.T) {
	var attempts atomic.Int64
	node := serve(t, calls(func(r core.Request) {
		attempts.Add(1)
		r.Caller.Replied(r.Token, core.Reply{
			Err: core.WithRetryAfter(access.QuotaError("over quota"), 89500*time.Millisecond),
		})
	}), nil, "10s")
	g, err := gateway.New(native.Config{Endpoints: []string{node}})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = g.Close() })
	for at, address := range map[string]string{
		"node": node, "gateway": serve(t, described{g}, nil, "10s"),
	} {
		for _, c := range comebacks {
			attempts.Store(0)
			if got := c.ask(t, address); !strings.HasSuffix(got, c.want) || attempts.Load() != 1 {
				t.Errorf("%s at the %s: got %q after %d attempts, want %q", c.api, at, got, attempts.Load(),
					c.want)
			}
		}
	}
}

// described is a service in front of calls, without a guard.
type described struct{ core.Service }

func (described) Describe() core.Description { return calls(nil).Describe() }
