package main

import (
	"bytes"
	"fmt"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"google.golang.org/protobuf/encoding/protowire"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
	"github.com/tidelock-raft/tidelock/scripting/value/govalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const limitsScript = `local kv = state.map("kv")
local function count(...) return select("#", ...) end
return { name = "limits", version = 1,
  commands = {
    count = count,
    put = function(key, v) kv:set(key, v) end,
    emit = function(topic, v) emit(topic, v) end,
  },
  queries = {
    ask = count,
    get = function(key) return kv:get(key) end,
    text = function(n)
      local s = string.rep("x", 7000000)
      return { s, s, s, s, string.rep("x", n - 4 * #s) }
    end,
  },
}`

func text(n int) string { return strings.Repeat("x", n) }

// nested returns n lists within each other.
func nested(n int) (v any) {
	for v = true; n > 0; n-- {
		v = []any{v}
	}
	return v
}

// sized returns three strings with which the call of a function has n bytes when it is encoded.
func sized(name string, n int) []any {
	const part, heads = 700_000, 1 + 1 + 3*5
	return []any{text(part), text(part), text(n - 2*part - heads - len(name))}
}

// of returns the requests of a limit that each API expresses as a call.
func of(build func(n int) call) func(protocol, int) []byte {
	return func(p protocol, n int) []byte { return p.encode(build(n)) }
}

// The APIs of a limit.
const (
	everyAPI = "native http grpc redis"
	notRedis = "native http grpc"
)

// limits are those that the manual states. A request of the size most is served, and the next
// larger one is refused with a message that has the text in refusal. The numbers are written out:
// they are promised.
var limits = []struct {
	name, apis string
	most       int
	refusal    string
	request    func(p protocol, n int) []byte
}{
	{"bytes of a command", notRedis, 6_290_432, "6290432",
		of(func(n int) call { return command("count", sized("count", n)...) })},
	{"bytes of a query", notRedis, 6_290_432, "6290432",
		of(func(n int) call { return query("ask", sized("ask", n)...) })},
	{"bytes of a command", "redis", 6_289_914, "6289914",
		of(func(n int) call { return command("count", sized("count", n)...) })},
	{"arguments", notRedis, 64, "64",
		of(func(n int) call { return command("count", slices.Repeat([]any{"x"}, n)...) })},
	{"arguments", "redis", 65_536, "65536",
		of(func(n int) call { return command("count", slices.Repeat([]any{"x"}, n)...) })},
	{"bytes of a value", everyAPI, 4_259_840, "4259840",
		of(func(n int) call { return command("put", "k", text(n-5)) })},
	{"bytes of a result", everyAPI, 33 << 20, "34603008",
		of(func(n int) call { return query("text", n-1-5*5) })},
	{"bytes of a key", everyAPI, 4096, "4096",
		of(func(n int) call { return command("put", text(n), 1) })},
	{"depth", everyAPI, 32, "32", of(func(n int) call { return command("put", "k", nested(n)) })},
	{"integer", "http grpc", 1<<53 - 1, "2^53", of(func(n int) call { return query("ask", n) })},
	{"bytes of a topic", everyAPI, 256, "256",
		of(func(n int) call { return command("emit", text(n), 1) })},
	{"depth of an event", everyAPI, 31, "32",
		of(func(n int) call { return command("emit", "t", nested(n)) })},
	{"bytes of an event", everyAPI, 1<<20 + 1<<10, "1049600",
		of(func(n int) call { return command("emit", "t", text(n-8)) })},

	{"bytes of a body", "http", 16 << 20, "16777216", func(_ protocol, n int) []byte {
		return httpRequest("/v1/queries/ask", append(bytes.Repeat([]byte(" "), n-2), "[]"...))
	}},
	{"bytes of headers", "http", 32 << 10, "32768", func(_ protocol, n int) []byte {
		const head = "GET /v1/queries/ask HTTP/1.1\r\nHost: localhost\r\nFill: "
		return []byte(head + text(n-len(head)-4) + "\r\n\r\n")
	}},
	{"bytes of a message", "grpc", 16 << 20, "16777216",
		func(_ protocol, n int) []byte { return grpcRequest("Query", padded(n), false) }},
	{"bytes of a compressed message", "grpc", 16 << 20, "16777216",
		func(_ protocol, n int) []byte { return grpcRequest("Query", padded(n), true) }},
	{"bytes of a plain line", "redis", 20 << 10, "20480", func(_ protocol, n int) []byte {
		return []byte("PING " + text(n-len("PING \r")) + "\r\n")
	}},
	{"bytes of a channel", "redis", 256, "256",
		of(func(n int) call { return command("subscribe", text(n)) })},
}

// padded returns a message of n bytes, most of them in a field that the protocol does not have.
func padded(n int) []byte {
	message := protowire.AppendTag(messageOf(query("ask")), 14, protowire.BytesType)
	return protowire.AppendBytes(message, make([]byte, n-len(message)-4))
}

func startLimits(t *testing.T) *server.Node {
	script := filepath.Join(t.TempDir(), "limits.lua")
	if err := os.WriteFile(script, []byte(limitsScript), 0o600); err != nil {
		t.Fatal(err)
	}
	n, err := server.Start(t.Context(), server.Config{
		ID: 1, Dir: filepath.Join(t.TempDir(), "d"), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Machine: server.Plugin{Options: map[string]string{"script": script}},
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() })
	if _, err := n.Call(t.Context(), "count"); err != nil { // it waits for a leader
		t.Fatal(err)
	}
	return n
}

// exchange sends requests on a new connection, and returns the last of so many replies.
func exchange(t *testing.T, n *server.Node, p protocol, request []byte, replies int) api.Body {
	t.Helper()
	link, err := net.Dial("tcp", n.Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer link.Close()
	_ = link.SetDeadline(time.Now().Add(2 * patience))
	c := p.connect(link)
	_ = c.send(request) // a refusal may come before its end
	var body api.Body
	for range replies {
		if body, err = c.receive(); err != nil {
			t.Fatal(err)
		}
	}
	return body
}

func TestEveryLimitHoldsInEveryAPI(t *testing.T) {
	n := startLimits(t)
	for _, l := range limits {
		for _, p := range protocols {
			if !strings.Contains(l.apis, p.name) {
				continue
			}
			t.Run(p.name+"/"+l.name, func(t *testing.T) {
				if got := exchange(t, n, p, l.request(p, l.most), 1); got.Error != "" {
					t.Errorf("%d: got %+v, want a value", l.most, got)
				}
				got := exchange(t, n, p, l.request(p, l.most+1), 1)
				if got.Error == "" || got.Error == "busy" || !strings.Contains(got.Message, l.refusal) {
					t.Errorf("%d: got %+v, want a refusal that names %s", l.most+1, got, l.refusal)
				}
			})
		}
	}
}

func TestLimitsOfATransaction(t *testing.T) {
	n, redis := startLimits(t), protocols[3]
	run := func(calls ...call) api.Body {
		request := redis.encode(command("multi"))
		for _, c := range append(calls, command("exec")) {
			request = append(request, redis.encode(c)...)
		}
		return exchange(t, n, redis, request, len(calls)+2)
	}
	for extra, want := range []string{"", "EXECABORT"} {
		for name, calls := range map[string][]call{
			"commands": slices.Repeat([]call{command("count")}, 32_768+extra),
			"bytes":    {command("count", sized("count", 6_289_914-7-6+extra)...), command("count")},
		} {
			if got, _, _ := strings.Cut(run(calls...).Message, " "); got != want {
				t.Errorf("%s, %d beyond the limit: got %q, want %q", name, extra, got, want)
			}
		}
	}
}

// TestDeepestValueIsReadWithinAnswers reads it where the machine has put tables around it.
func TestDeepestValueIsReadWithinAnswers(t *testing.T) {
	n := startLimits(t)
	for range 2 { // a node keeps changes from the second query for them on
		if _, err := n.Query(t.Context(), "@changes", "", 1); err != nil {
			t.Fatal(err)
		}
	}
	for name, depth := range map[string]int{"emit": 31, "put": 32} {
		if _, err := n.Call(t.Context(), name, "k", nested(depth)); err != nil {
			t.Fatal(err)
		}
	}
	for _, q := range [][]any{{"@events", "k", 1}, {"@changes", "", 1}, {"@rows", "kv", "", "", 1}} {
		got, err := n.Query(t.Context(), q[0].(string), q[1:]...)
		if err != nil || !strings.Contains(fmt.Sprint(got), fmt.Sprint(nested(31))) {
			t.Errorf("%s: got %v, %v, want the value", q[0], got, err)
		}
		reply, err := n.Do(t.Context(), core.Request{
			Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale, Data: appendAny(nil, q),
		})
		if err == nil {
			_, err = govalue.Decode[any](reply.Result.Value) // as raft-client and Go programs do
		}
		if err != nil {
			t.Errorf("%s: %v", q[0], err)
		}
	}
	for _, p := range protocols {
		if got := exchange(t, n, p, p.encode(query("get", "k")), 1); got.Error != "" {
			t.Errorf("%s: got %+v", p.name, got)
		}
	}
	rows := []byte("GET /v1/state/kv HTTP/1.1\r\nHost: localhost\r\n\r\n")
	if got := exchange(t, n, protocols[1], rows, 1); got.Error != "" {
		t.Errorf("rows over HTTP: got %+v", got)
	}
}
