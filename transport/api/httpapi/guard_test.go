package httpapi_test

import (
	"bufio"
	"context"
	"io"
	"log/slog"
	"net"
	"net/http"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/api/httpapi"
)

const firefox = "User-Agent: Mozilla/5.0 (X11; Linux x86_64; rv:128.0) Gecko/20100101 Firefox/128.0"

func TestPagesOfOtherOriginsNeedLeave(t *testing.T) {
	m, err := scripting.New(scripting.Default(), scripting.Config{Readers: 1})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = m.Close() })
	url := serve(t, httpapi.Config{
		Origins: []string{"https://app.example"}, Hosts: []string{"db.example"},
	}, apitest.NewNode(m))
	for _, c := range []struct {
		method, route string
		headers       []string
		status        int
		allowed       string
	}{
		{"POST", "/set?key=a&value=1", nil, 200, ""},
		{"POST", "/set?key=a&value=1", []string{"Origin: https://evil.example"}, 403, ""},
		{"GET", "/del?key=a", []string{"Sec-Fetch-Site: cross-site"}, 403, ""},
		{"HEAD", "/del?key=a", []string{"Sec-Fetch-Site: same-site"}, 403, ""},
		{"GET", "/del?key=a", []string{"Sec-Fetch-Site: none"}, 403, ""},
		{"GET", "/del?key=a", []string{"Origin: null"}, 403, ""},
		{"GET", "/del?key=a", []string{"Referer: http://evil.example/"}, 403, ""},
		{"GET", "/%64el?key=a", []string{firefox}, 403, ""},
		{"HEAD", "/del?key=a", []string{"Accept-Language: en"}, 403, ""},
		{"GET", "/v1/cluster/health", []string{firefox}, 403, ""},
		{"GET", "/get?key=a", []string{firefox}, 200, ""},
		{"GET", "/del?key=b", nil, 200, ""},
		{"GET", "/del?key=b", []string{"Accept-Language: *", "Sec-Fetch-Mode: cors"}, 200, ""},
		{"GET", "/del?key=b", []string{"User-Agent: Mozilla/5.0 (Linux) PowerShell/7.4"}, 200, ""},
		{"GET", "/del?key=b", []string{firefox, "Sec-Fetch-Site: same-origin"}, 200, ""},
		{"GET", "/del?key=b", []string{firefox, "Referer: " + url + "/ui"}, 200, ""},
		{"GET", "/del?key=b", []string{firefox, "Referer: https://app.example/a"}, 200, ""},
		{"GET", "/get?key=a", []string{"Origin: https://evil.example"}, 200, ""},
		{"POST", "/set?key=a&value=1", []string{"Origin: https://app.example",
			"Sec-Fetch-Site: cross-site"}, 200, "https://app.example"},
		{"OPTIONS", "/set", []string{"Origin: https://app.example",
			"Access-Control-Request-Method: POST"}, 204, "https://app.example"},
		{"OPTIONS", "/set", []string{"Origin: https://evil.example",
			"Access-Control-Request-Method: POST"}, 405, ""},
		{"POST", "/v1/eval", []string{"Origin: https://app.example"}, 403, "https://app.example"},
		{"POST", "/v1/eval", []string{"Origin: " + url, "Sec-Fetch-Site: same-origin"}, 400, ""},
		{"GET", "/v1/state/kv?where=[]", []string{"Origin: https://app.example"}, 403,
			"https://app.example"},
		{"GET", "/none", []string{"Origin: https://app.example"}, 404, "https://app.example"},
		{"GET", "/get?key=a", []string{"Host: evil.example:8101"}, 403, ""},
		{"GET", "/get?key=a", []string{"Host: DB.example:8101"}, 200, ""},
		{"GET", "/get?key=a", []string{"Host: localhost"}, 200, ""},
		{"GET", "/get?key=a", []string{"Host: [::1]:8101"}, 200, ""},
		{"GET", "/get?key=a", []string{"Host: node-1.raft.svc.cluster.local:8101"}, 200, ""},
	} {
		response, text := ask(t, c.method, url+c.route, "", c.headers...)
		allowed := response.Header.Get("Access-Control-Allow-Origin")
		if response.StatusCode != c.status || allowed != c.allowed {
			t.Errorf("%s %s %q: got %d, allowed %q, %s, want %d, %q", c.method, c.route, c.headers,
				response.StatusCode, allowed, text, c.status, c.allowed)
		}
	}
}

func TestInvalidOriginIsRefused(t *testing.T) {
	c := httpapi.Config{Origins: []string{"app.example"}}
	if err := c.Validate(); err == nil {
		t.Error("an origin without a scheme was taken")
	}
}

// pipes is a listener of connections in memory, whose time is that of a test.
type pipes chan net.Conn

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func (p pipes) Addr() net.Addr { return &net.TCPAddr{} }

func (p pipes) Close() error {
	close(p)
	return nil
}

func TestSlowSendersTimeOut(t *testing.T) {
	for text, want := range map[string]int{
		"POST /v1/commands/a HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n[1": 408,
		"POST /none HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n":            404,
		"GET /get HT": 400,
	} {
		synctest.Test(t, func(t *testing.T) {
			server, err := httpapi.New(httpapi.Config{}, httpapi.Node{
				Log: slog.New(slog.DiscardHandler),
			})
			if err != nil {
				t.Fatal(err)
			}
			listener := make(pipes)
			go func() { _ = server.Serve(listener, described{groups: []core.GroupStatus{{}}}) }()
			client, link := net.Pipe()
			listener <- link
			started := time.Now()
			go func() { _, _ = io.WriteString(client, text) }()
			received := bufio.NewReader(client)
			response, err := http.ReadResponse(received, nil)
			if err != nil || response.StatusCode != want {
				t.Errorf("%q: got %v, %v, want %d", text, response, err, want)
			}
			_, _ = io.Copy(io.Discard, received) // until the server hangs up
			if took := time.Since(started); took > 25*time.Second {
				t.Errorf("%q: the connection was open for %v", text, took)
			}
			_ = client.Close()
			if err := server.Drain(context.Background()); err != nil {
				t.Error(err)
			}
		})
	}
}
