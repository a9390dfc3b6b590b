package clients_test

import (
	"bufio"
	"bytes"
	"context"
	"crypto/tls"
	"io"
	"log/slog"
	"net"
	"net/http"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
	"github.com/tidelock-raft/tidelock/transport/secure"
	"github.com/tidelock-raft/tidelock/transport/secure/securetest"
)

// proxy is one connection of HTTP/2, which carries all kinds of requests. Like a proxy that passes
// on plain requests, it names the scheme http under TLS too.
type proxy struct{ *http.ClientConn }

func newProxy(t *testing.T, link net.Conn) proxy {
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return link, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	c := must(transport.NewClientConn(t.Context(), "http", "localhost:80"))
	t.Cleanup(func() { _ = c.Close() })
	return proxy{c}
}

// send sends a request with headers, as names and values.
func (p proxy) send(method, path, body string, headers ...string) *http.Response {
	r := must(http.NewRequest(method, "http://localhost"+path, strings.NewReader(body)))
	for i := 0; i < len(headers); i += 2 {
		r.Header.Set(headers[i], headers[i+1])
	}
	return must(p.RoundTrip(r))
}

func (p proxy) want(t *testing.T, status int, path string, headers ...string) {
	t.Helper()
	r := p.send("GET", path, "", headers...)
	defer r.Body.Close()
	if body, err := io.ReadAll(r.Body); r.StatusCode != status || err != nil {
		t.Errorf("%s: got %s %s (%v), want %d", path, r.Status, body, err, status)
	}
}

const healthPath, emptyMessage = "/grpc.health.v1.Health/Check", "\x00\x00\x00\x00\x00"

func (p proxy) wantGRPC(t *testing.T) {
	t.Helper()
	r := p.send("POST", healthPath, emptyMessage,
		"Content-Type", "application/grpc", "User-Agent", "grpc-go/1.85.0")
	defer r.Body.Close()
	if _, err := io.ReadAll(r.Body); r.Trailer.Get("Grpc-Status") != "0" {
		t.Errorf("gRPC: got %s %v %v (%v)", r.Status, r.Header, r.Trailer, err)
	}
}

func TestProxySendsGRPCAndHTTPOnOneConnection(t *testing.T) {
	node := must(must(securetest.New(t.TempDir())).Server(1))
	address := serveTLS(t, secure.API{Files: node, Mode: secure.Optional})
	for _, offer := range []string{"no TLS", "", "h2", "h2 http/1.1"} {
		for _, first := range []string{"gRPC", "HTTP"} {
			t.Run(offer+", first "+first, func(t *testing.T) {
				link, foreignHost := must(net.Dial("tcp", address)), http.StatusForbidden
				if offer != "no TLS" {
					c := configOf(secure.Files{CA: node.CA})
					c.NextProtos, c.ServerName = strings.Fields(offer), "127.0.0.1"
					link, foreignHost = struct{ net.Conn }{tls.Client(link, c)}, http.StatusOK
				}
				p := newProxy(t, link)
				if first == "gRPC" {
					p.wantGRPC(t)
				}
				p.want(t, http.StatusOK, "/livez", "X-Long", strings.Repeat("x", 30<<10))
				p.wantGRPC(t)
				r := must(p.RoundTrip(must(http.NewRequest("GET", "http://example.org/livez", nil))))
				_ = r.Body.Close()
				if r.StatusCode != foreignHost { // the handler knows of TLS
					t.Errorf("another host: got %s, want %d", r.Status, foreignHost)
				}
			})
		}
	}
}

// listener reports its end as package net does.
type listener struct{ *bufconn.Listener }

func (l listener) Accept() (net.Conn, error) {
	if c, err := l.Listener.Accept(); err == nil {
		return c, nil
	}
	return nil, net.ErrClosed
}

// inMemory runs a test in virtual time.
func inMemory(t *testing.T, c clients.Config, test func(*clients.Server, func() net.Conn)) {
	m := must(scripting.New(scripting.Default(), scripting.Config{Readers: 1}))
	defer m.Close()
	synctest.Test(t, func(*testing.T) {
		l := bufconn.Listen(1 << 20)
		c.Open = func(string, string) (net.Listener, error) { return listener{l}, nil }
		c.Env.Log = slog.New(slog.DiscardHandler)
		s := must(clients.Serve(c, apitest.NewNode(m)))
		defer s.Close()
		test(s, func() net.Conn { return must(l.Dial()) })
	})
}

// peer is a client that writes its frames itself.
type peer struct {
	*http2.Framer
	link net.Conn
}

func newPeer(link net.Conn, settings ...http2.Setting) peer {
	p := peer{http2.NewFramer(link, link), link}
	p.ReadMetaHeaders = hpack.NewDecoder(4096, nil)
	must(io.WriteString(link, http2.ClientPreface))
	must(0, p.WriteSettings(settings...))
	return p
}

// await returns the next frame of a type, or nil at the end. It acknowledges SETTINGS on its way.
func (p peer) await(kind http2.FrameType) http2.Frame {
	for {
		f, err := p.ReadFrame()
		if err != nil {
			return nil
		}
		if s, ok := f.(*http2.SettingsFrame); ok && !s.IsAck() {
			_ = p.WriteSettingsAck() // the next read sees the error
		}
		if f.Header().Type == kind {
			return f
		}
	}
}

// request sends the headers of a request, as names and values.
func (p peer) request(id uint32, isWhole bool, fields ...string) {
	var block bytes.Buffer
	e := hpack.NewEncoder(&block)
	fields = append([]string{":method", "POST", ":scheme", "http", ":authority", "a"}, fields...)
	for i := 0; i < len(fields); i += 2 {
		must(0, e.WriteField(hpack.HeaderField{Name: fields[i], Value: fields[i+1], Sensitive: true}))
	}
	must(0, p.WriteHeaders(http2.HeadersFrameParam{
		StreamID: id, BlockFragment: block.Bytes(), EndHeaders: isWhole,
	}))
}

func (p peer) status(id uint32, fields ...string) string {
	p.request(id, true, fields...)
	must(0, p.WriteData(id, true, []byte(emptyMessage)))
	for {
		f, ok := p.await(http2.FrameHeaders).(*http2.MetaHeadersFrame)
		if !ok {
			return "closed"
		} else if f.StreamID == id {
			return f.PseudoValue("status")
		}
	}
}

func callBy(agent string, more ...string) []string {
	return append([]string{
		":path", healthPath, "content-type", "application/grpc", "user-agent", agent,
	}, more...)
}

// Only the server of gRPC answers a plain request with 415.
func TestOnlyGRPCLibrariesGetTheServerOfGRPC(t *testing.T) {
	noPush := http2.Setting{ID: http2.SettingEnablePush}
	noStreams := http2.Setting{ID: http2.SettingMaxConcurrentStreams}
	for name, c := range map[string]struct {
		settings []http2.Setting
		first    []string
		want     string
	}{
		"gRPC for Go":     {nil, callBy("shop grpc-go/1.85.0"), "415"},
		"gRPC for Java":   {[]http2.Setting{noPush, noStreams}, callBy("grpc-java-netty/1.70"), "415"},
		"gRPC for Python": {[]http2.Setting{noPush, {ID: 0xfe03, Val: 1}}, callBy("any"), "415"},
		"HAProxy":         {[]http2.Setting{noPush}, callBy("grpc-go/1.85.0"), "200"},
		"Node":            {nil, []string{":path", "/livez"}, "200"},
		"Node, by gRPC":   {nil, callBy("node"), "200"},
		"a proxy in Node": {nil, callBy("grpc-go/1.85.0", "x-forwarded-for", "192.0.2.1"), "200"},
	} {
		inMemory(t, clients.Config{}, func(_ *clients.Server, dial func() net.Conn) {
			p := newPeer(dial(), c.settings...)
			defer p.link.Close()
			p.await(http2.FrameSettings)
			<-time.After(api.IdleTime / 4)
			must(0, p.WritePing(false, [8]byte{}))
			if p.await(http2.FramePing) == nil {
				t.Errorf("%s: no answer to a ping before the first request", name)
			}
			first, plain := p.status(1, c.first...), p.status(3, ":path", "/livez")
			if first != "200" || plain != c.want {
				t.Errorf("%s: got %s and %s, want 200 and %s", name, first, plain, c.want)
			}
		})
	}
}

func TestHTTP2NeedsNoGRPC(t *testing.T) {
	address := serve(t, clients.API{Name: "http"}).Addr()
	newProxy(t, must(net.Dial("tcp", address))).want(t, http.StatusOK, "/livez")
}

func TestHeadersOfHTTP2HaveTheirTime(t *testing.T) {
	inMemory(t, clients.Config{}, func(_ *clients.Server, dial func() net.Conn) {
		p := newPeer(dial())
		p.status(1, ":path", "/livez")
		<-time.After(2 * api.HeaderTime)
		began := time.Now()
		p.request(3, false, ":path", "/livez")
		if p.await(http2.FrameHeaders) != nil || time.Since(began) != api.HeaderTime {
			t.Errorf("closed after %v, want %v", time.Since(began), api.HeaderTime)
		}
	})
}

func TestUnreadAnswersOfHTTP2AreCounted(t *testing.T) {
	budget := core.NewBudget(0)
	c := clients.Config{Env: plugins.Env{Clients: &plugins.Clients{Budget: budget}}}
	inMemory(t, c, func(_ *clients.Server, dial func() net.Conn) {
		p := newPeer(dial(), http2.Setting{ID: http2.SettingInitialWindowSize})
		defer p.link.Close()
		for id := range uint32(10) {
			p.status(2*id+1, ":path", "/missing")
		}
		synctest.Wait()
		if budget.Used() < 10*api.StreamBytes {
			t.Errorf("got %d bytes, want at least %d", budget.Used(), 10*api.StreamBytes)
		}
	})
}

func TestFullPortAnswersOnlyProbesOverHTTP2(t *testing.T) {
	c := clients.Config{Env: plugins.Env{Clients: &plugins.Clients{MaxConns: 1}}}
	inMemory(t, c, func(_ *clients.Server, dial func() net.Conn) {
		newPeer(dial()).status(1, ":path", "/livez")
		for want, fields := range map[string][]string{
			"200": {":path", "/livez"}, "503": {":path", "/readyz"}, "closed": callBy("grpc-go"),
		} {
			p := newPeer(dial())
			if got := p.status(1, fields...); got != want {
				t.Errorf("%s: got %s, want %s", fields[1], got, want)
			}
			_ = p.link.Close()
		}
	})
}

func TestStreamOverHTTP2LastsUntilTheServerStops(t *testing.T) {
	inMemory(t, clients.Config{}, func(s *clients.Server, dial func() net.Conn) {
		p := newProxy(t, dial())
		r := p.send("GET", "/v1/queries/get?key=k&follow", "", "Accept", "text/event-stream")
		defer r.Body.Close()
		<-time.After(2 * api.IdleTime)
		p.send("POST", "/v1/commands/put", `["k","later"]`).Body.Close()
		lines := bufio.NewScanner(r.Body)
		for lines.Scan() && !strings.Contains(lines.Text(), "later") {
		}
		if !strings.Contains(lines.Text(), "later") {
			t.Errorf("the stream has ended: %s, %v", r.Status, lines.Err())
		}
		must(0, s.Close())
		for lines.Scan() {
		}
		if lines.Err() != nil {
			t.Error(lines.Err())
		}
	})
}

func TestHTTP2WithoutTLSIsToldOfIt(t *testing.T) {
	address := serveTLS(t, secure.API{Files: must(must(securetest.New(t.TempDir())).Server(1))})
	p := newPeer(must(net.Dial("tcp", address)))
	defer p.link.Close()
	f, ok := p.await(http2.FrameGoAway).(*http2.GoAwayFrame)
	if !ok || string(f.DebugData()) != "the node requires TLS" {
		t.Errorf("got %v", f)
	}
}
