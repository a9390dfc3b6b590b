package routes

import (
	"bufio"
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/port"
)

// pipes is a listener for connections in memory.
type pipes chan net.Conn

func (p pipes) Addr() net.Addr { return new(net.TCPAddr) }
func (p pipes) Close() error   { close(p); return nil }

func (p pipes) Accept() (net.Conn, error) {
	if c, ok := <-p; ok {
		return c, nil
	}
	return nil, net.ErrClosed
}

func TestFullPortServesOnlyWebhooksUntilAConnectionStalls(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, listener := newStub(t, Config{}), make(pipes)
		_, mac := s.addWebhook("pay")
		s.node.MaxConns = 2
		s.Start(listener)
		defer s.Close()
		send := func(format string, args ...any) net.Conn {
			ours, theirs := net.Pipe()
			t.Cleanup(func() { _ = ours.Close() })
			listener <- theirs
			must(fmt.Fprintf(ours, format, args...))
			return ours
		}
		want := func(status int, route string) {
			t.Helper()
			link := send("%s HTTP/1.1\r\nHost: a\r\nX-Mac: %s\r\n\r\n", route, mac)
			defer link.Close()
			if got := must(http.ReadResponse(bufio.NewReader(link), nil)); got.StatusCode != status {
				t.Errorf("%s: got %s, want %d", route, got.Status, status)
			}
		}
		send("GET /a HTTP/1.1\r\n")
		send("POST /a HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\n")
		want(503, "GET /a")
		want(204, "POST /hook")
		<-time.After(time.Second)
		want(204, "GET /a")
		if got := s.Server.Status(); got.Refused.Connections != 1 || s.refusals[unavailable].Load() != 1 {
			t.Errorf("got %+v", got)
		}
	})
}

// overHTTP2 opens a connection of HTTP/2 without TLS.
func overHTTP2(t *testing.T, listener pipes) *http.ClientConn {
	ours, theirs := net.Pipe()
	listener <- theirs
	transport := &http.Transport{
		Protocols:   new(http.Protocols),
		DialContext: func(context.Context, string, string) (net.Conn, error) { return ours, nil },
	}
	transport.Protocols.SetUnencryptedHTTP2(true)
	return must(transport.NewClientConn(t.Context(), "http", "a:80"))
}

func TestRequestsOfOneConnectionCountEach(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		s, listener := newStub(t, Config{}), make(pipes)
		s.node.Budget = core.NewBudget(2 << 20)
		s.Server = must(New(Config{}, s.node))
		s.Start(listener)
		defer s.Close()
		crowded, statuses := overHTTP2(t, listener), make(chan int, maxStreams)
		defer crowded.Close()
		for range maxStreams {
			body, end := io.Pipe()
			defer end.Close()
			go func() { // ends with the body's time
				statuses <- must(crowded.RoundTrip(must(http.NewRequest("POST", "http://a/a", body)))).
					StatusCode
			}()
			synctest.Wait()
		}
		other := overHTTP2(t, listener)
		defer other.Close()
		if r := must(other.RoundTrip(must(http.NewRequest("GET", "http://a/a", nil)))); r.StatusCode !=
			http.StatusNoContent {
			t.Errorf("the only request of a connection: got %s", r.Status)
		}
		got := map[int]int{}
		for range maxStreams {
			got[<-statuses]++
		}
		if len(got) != 2 || got[http.StatusServiceUnavailable] == 0 ||
			got[http.StatusRequestTimeout] == 0 {
			t.Errorf("got the statuses %v, want some refused and the others timed out", got)
		}
	})
}

func TestConnectionKeepsItsSlotWhileAnyRequestIsWorking(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		listener := make(pipes)
		p := port.New(listener, port.Config{MaxConns: 1, HasPhases: true})
		share := p.Share(core.Protocol{Probes: true})
		p.Start()
		defer p.Close()
		connect := func() *link {
			ours, theirs := net.Pipe()
			t.Cleanup(func() { _ = ours.Close() })
			listener <- theirs
			must(io.WriteString(ours, "GET"))
			return &link{activity: port.ActivityOf(must(share.Accept()))}
		}
		first := connect()
		for _, n := range []int{1, 1, -1, 0} {
			first.addWorking(n)
		}
		<-time.After(time.Minute)
		if !connect().isExcess() {
			t.Error("a connection has given way while the machine had its request")
		}
	})
}

// net/http cancels the context of a request when its client closes the sending side.
func TestHalfClosedClientGetsTheResponseOfItsCommand(t *testing.T) {
	s := newStub(t, Config{})
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	for method, isServed := range map[string]bool{"POST": true, "GET": false} {
		w := httptest.NewRecorder()
		s.ServeHTTP(w, httptest.NewRequestWithContext(ctx, method, "/a", nil))
		if (w.Code == http.StatusNoContent) != isServed {
			t.Errorf("%s: got %d %s", method, w.Code, w.Body)
		}
	}
}
