package httpapi_test

import (
	"bufio"
	"context"
	"errors"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/getkin/kin-openapi/openapi3"
	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
	"github.com/tidelock-raft/tidelock/transport/api/internal/hosttest"
)

// hosted is a client of a host with the machines shop and cache, in virtual time.
type hosted struct {
	*hosttest.Host
	t      *testing.T
	client *http.Client
}

func withHost(t *testing.T, token string, test func(h hosted)) {
	synctest.Test(t, func(t *testing.T) {
		h, l := hosttest.New(t), bufconn.Listen(1<<16)
		h.Token = token
		h.Create("shop", shop)
		h.Create("cache", scripting.Default())
		server, err := httpapi.New(httpapi.Config{},
			httpapi.Node{Guard: h, MaxRequestBytes: 1 << 10, Log: slog.New(slog.DiscardHandler)})
		if err != nil {
			t.Fatal(err)
		}
		ended := make(chan error)
		go func() { ended <- server.Serve(punctual{l}, h) }()
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.DialContext(ctx) }
		test(hosted{h, t, &http.Client{Transport: &http.Transport{DialContext: dial}}})
		if err := errors.Join(server.Drain(t.Context()), <-ended); err != nil {
			t.Error(err)
		}
	})
}

// expect sends "METHOD PATH BODY", where the path follows /v1/machines/, and returns the answer.
func (h hosted) expect(request string, status int, want string, headers ...string) string {
	h.t.Helper()
	words := strings.SplitN(request+" ", " ", 3)
	if !strings.HasPrefix(words[1], "/") {
		words[1] = "/v1/machines/" + words[1]
	}
	r, got := askWith(h.t, h.client, words[0], "http://node"+words[1], strings.TrimSpace(words[2]),
		headers...)
	if r.StatusCode != status || !strings.Contains(got, want) {
		h.t.Errorf("%.99s: got %d %.300s, want %d %s", request, r.StatusCode, got, status, want)
	}
	return got
}

// stream opens a stream of a machine.
func (h hosted) stream(path string) *bufio.Reader {
	h.t.Helper()
	r, err := h.client.Get("http://node/v1/machines/" + path)
	if err != nil || r.StatusCode != http.StatusOK {
		h.t.Fatalf("%s: got %v, %v", path, r, err)
	}
	h.t.Cleanup(func() { _ = r.Body.Close() })
	return bufio.NewReader(r.Body)
}

// line reads a stream up to a line that has a text, which must be among the next ones.
func (h hosted) line(stream *bufio.Reader, want string) string {
	h.t.Helper()
	for range 20 {
		if line, _ := stream.ReadString('\n'); strings.Contains(line, want) {
			return strings.TrimSpace(line)
		}
	}
	h.t.Fatalf("the stream lacks %s", want)
	return ""
}

func TestRoutesReachTheMachineThatTheyName(t *testing.T) {
	withHost(t, "", func(h hosted) {
		for range 2 {
			h.expect(`POST shop/commands/order {"id":"a","count":2}`, 200, `"value":2,`,
				"Idempotency-Key: k")
		}
		h.expect(`POST shop/commands/order ["b"]`, 422, "key_reused", "Idempotency-Key: k")
		h.expect(`POST cache/commands/put ["k","cached"]`, 200, "", "Idempotency-Key: k")
		h.expect("POST default/set?key=k&value=first", 200, "")
		h.expect("GET shop/queries/find?id=a", 200, `{"count":2}`)
		h.expect("GET shop/state", 200, `[{"name":"orders","rows":1}]`)
		h.expect("GET shop/script", 200, `"name":"shop"`)
		h.expect("GET shop/status", 200, `"0000000000000002"`)
		h.expect("GET cache/get?key=k", 200, `"cached"`)
		h.expect("GET /get?key=k", 200, `"first"`)
		h.expect("DELETE cache/del?prefix=", 400, "the prefix is empty")
		h.expect("GET cache/del?key=k", 403, `"origin"`, "Sec-Fetch-Site: cross-site")
		h.expect("GET shop/get?key=k", 404, "see GET /v1/machines/shop/openapi.json")
		h.expect("GET shop/commands/order", 405, "use POST")
		h.expect("GET shop/users", 404, "GET /v1/machines/shop/openapi.json lists")
		h.expect("GET none/status", 404, `"no_machine","message":"there is no machine none;`)
		for _, path := range []string{"Shop/status", "/v1/machines//queries/get", "../state"} {
			h.expect("GET "+path, 400, "must have 1 to 63")
		}
		h.expect("GET cache//watch-keys/a", 400, "must begin with exactly /v1/machines/cache/watch-keys/")
		h.Doubt(errors.New("not caught up"))
		h.expect("POST shop/commands/order", 503, "not caught up")
		h.expect("GET shop/watch", 200, "not caught up", "Accept: text/event-stream")
	})
}

func TestServiceThatIsNoHostHasOnlyTheDefaultMachine(t *testing.T) {
	inMemory(t, struct{ core.Service }{hosttest.New(t)}, func(t *testing.T, c *http.Client) {
		h := hosted{t: t, client: c}
		h.expect("GET shop/status", 404, "this server has only the machine default")
		h.expect("GET default/status", 200, "")
	})
}

func TestStrangersDoNotLearnWhichMachinesExist(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		for _, request := range []string{
			"GET %/status", "GET %/openapi.json", "GET %/watch", "GET %/get?key=k", "GET %/state?x=1",
			"GET %/queries/find?follow", `POST %/commands/order ["` + strings.Repeat("x", 2000) + `"]`,
		} {
			h.expect(strings.Replace(request, "%", "shop", 1), 401,
				h.expect(strings.Replace(request, "%", "none", 1), 401, "unauthenticated"))
		}
		h.expect("GET /v1/machines", 401, "")
		h.expect("GET none/status", 404, "no_machine", "Authorization: Bearer secret")
	})
}

func TestStreamsEndWithTheirMachine(t *testing.T) {
	withHost(t, "", func(h hosted) {
		keys, answers := h.stream("cache/watch-keys/a//"), h.stream("shop/queries/find?id=a&follow")
		h.line(keys, "alive")
		h.expect("POST cache/set?key=a/x&value=1", 200, "")
		h.expect("POST cache/set?key=a//x&value=1", 200, "")
		h.line(keys, "data: {}")
		id := strings.TrimPrefix(h.line(keys, "id: "), "id: ")
		if got := h.line(keys, "data: "); !strings.Contains(got, `"a//x"`) {
			h.t.Errorf("got %s, want a//x", got)
		}
		h.Drop("shop")
		h.Create("cache", scripting.Default())
		for stream, want := range map[*bufio.Reader]string{
			answers: "shop was dropped", keys: "cache was replaced",
		} {
			want = "event: refused\n" + `data: {"error":"no_machine","message":"the machine ` + want
			if rest, _ := io.ReadAll(stream); !strings.Contains(string(rest), want) {
				h.t.Errorf("got %s, want %s", rest, want)
			}
		}
		h.line(h.stream("cache/watch-keys/a?@from="+id), "event: lost")
	})
}

func TestOpenAPIOfAMachineHasItsPaths(t *testing.T) {
	withHost(t, "", func(h hosted) {
		text := h.expect("GET cache/openapi.json", 200, `"/v1/machines/cache/commands/put"`)
		document, err := openapi3.NewLoader().LoadFromData([]byte(text))
		if err == nil {
			err = document.Validate(h.t.Context())
		}
		if err != nil || document.Paths.Find("/v1/machines/cache/set") == nil {
			h.t.Fatalf("got %v in %s", err, text)
		}
		for path := range document.Paths.Map() {
			if !strings.HasPrefix(path, "/v1/machines/cache/") && path != "/v1/stream-cookie" {
				h.t.Errorf("the document has %s", path)
			}
		}
		text = strings.ReplaceAll(h.expect("GET /openapi.json", 200, `"/set"`), "machines/{", "")
		if strings.Contains(text, "machines/") {
			h.t.Errorf("the default machine has %s", text)
		}
	})
}

func TestHeaderChoosesNoMachine(t *testing.T) {
	withHost(t, "", func(h hosted) {
		h.expect("GET /status", 400, "/v1/machines/NAME", "Raft-Machine: shop")
		h.expect("GET cache/status", 400, "/v1/machines/NAME", "Raft-Machine: shop")
		h.expect("GET shop/status", 200, "", "Raft-Machine: shop")
	})
}
