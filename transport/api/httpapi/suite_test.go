package httpapi_test

import (
	"context"
	"encoding/json"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

// serve serves a service on loopback until the test ends, and returns the URL.
func serve(t *testing.T, c httpapi.Config, s core.Service) string {
	t.Helper()
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	serveOn(t, l, c, s)
	return "http://" + l.Addr().String()
}

// inMemory tests a server in virtual time, where a busy machine cannot miss a deadline.
func inMemory(t *testing.T, s core.Service, test func(*testing.T, *http.Client)) {
	synctest.Test(t, func(t *testing.T) {
		l := bufconn.Listen(1 << 16)
		serveOn(t, punctual{l}, httpapi.Config{}, s)
		dial := func(ctx context.Context, _, _ string) (net.Conn, error) { return l.DialContext(ctx) }
		test(t, &http.Client{Transport: &http.Transport{DialContext: dial}})
	})
}

// punctual is a listener of package bufconn whose connections are read through a net.Pipe. In
// bufconn, a deadline can strike after it was removed, which ends the next request of net/http.
type punctual struct{ net.Listener }

func (l punctual) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	in, out := net.Pipe()
	go func() { // ends with the connection
		_, _ = io.Copy(out, c)
		_ = out.Close()
	}()
	return punctualConn{c, in}, nil
}

type punctualConn struct {
	net.Conn
	in net.Conn
}

func (c punctualConn) Read(p []byte) (int, error)        { return c.in.Read(p) }
func (c punctualConn) SetReadDeadline(t time.Time) error { return c.in.SetReadDeadline(t) }

func (c punctualConn) Close() error {
	_ = c.in.Close()
	return c.Conn.Close()
}

func serveOn(t *testing.T, l net.Listener, c httpapi.Config, s core.Service) {
	t.Helper()
	server, err := httpapi.New(c, httpapi.Node{
		MaxRequestBytes: 1 << 20, Log: slog.New(slog.DiscardHandler),
	})
	if err != nil {
		t.Fatal(err)
	}
	ended := make(chan error, 1)
	go func() { ended <- server.Serve(l, s) }()
	t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), 10*time.Second)
		defer cancel()
		if err := server.Drain(ctx); err != nil {
			t.Error(err)
		}
		if err := <-ended; err != nil {
			t.Error(err)
		}
	})
}

// ask sends a request with headers, as "name: value", and returns the status and the body.
func ask(t *testing.T, method, url, body string, headers ...string) (*http.Response, string) {
	t.Helper()
	return askWith(t, http.DefaultClient, method, url, body, headers...)
}

func askWith(
	t *testing.T, c *http.Client, method, url, body string, headers ...string,
) (*http.Response, string) {
	t.Helper()
	r, err := http.NewRequestWithContext(t.Context(), method, url, strings.NewReader(body))
	if err != nil {
		t.Fatal(err)
	}
	for _, h := range headers {
		name, value, _ := strings.Cut(h, ": ")
		r.Header.Set(name, value)
		if name == "Host" {
			r.Host = value
		}
	}
	response, err := c.Do(r)
	if err != nil {
		t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		t.Fatal(err)
	}
	return response, string(text)
}

func TestOutcomes(t *testing.T) {
	apitest.HTTP(t, func(t *testing.T, s core.Service, kind core.RequestKind) (int, api.Body) {
		route := "/v1/commands/any"
		if kind == core.RequestQuery {
			route = "/v1/queries/any"
		}
		var response *http.Response
		var text string
		inMemory(t, s, func(t *testing.T, c *http.Client) {
			response, text = askWith(t, c, "POST", "http://localhost"+route, "[]", "Raft-Timeout: 200ms")
		})
		var body api.Body
		if err := json.Unmarshal([]byte(text), &body); err != nil {
			t.Errorf("%s: %v", text, err)
		}
		isBusy := response.StatusCode == http.StatusServiceUnavailable
		if got := response.Header.Get("Retry-After"); (got != "") != isBusy {
			t.Errorf("status %d with Retry-After %q", response.StatusCode, got)
		}
		return response.StatusCode, body
	})
}
