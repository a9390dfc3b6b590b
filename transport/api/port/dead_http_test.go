package port

import (
	"cmp"
	"context"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

// expiring is a context whose deadline is the closing of a channel.
type expiring struct {
	context.Context
	done chan struct{}
}

func (e expiring) Done() <-chan struct{} { return e.done }

func (e expiring) Err() error {
	select {
	case <-e.done:
		return context.DeadlineExceeded
	default:
		return nil
	}
}

// site answers with the address of the client. A request for /misdirected gets 421, and those for
// /silent and /slow get their answers once release is closed.
type site struct {
	late             expiring // ends when /silent has arrived
	arrived, release chan struct{}
}

func (s site) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	switch r.URL.Path {
	case "/silent":
		close(s.late.done)
		<-s.release // an answer at the end of r's context could overtake the client's timeout
	case "/misdirected":
		w.WriteHeader(http.StatusMisdirectedRequest)
	case "/slow":
		close(s.arrived)
		<-s.release
	}
	_, _ = io.WriteString(w, r.RemoteAddr)
}

func TestSuspectConnectionGetsNoFurtherRequest(t *testing.T) {
	for _, major := range []int{1, 2} {
		s := site{expiring{context.Background(), make(chan struct{})}, make(chan struct{}),
			make(chan struct{})}
		server := httptest.NewUnstartedServer(s)
		server.EnableHTTP2 = major == 2
		server.StartTLS()
		defer server.Close()
		transport := WatchHTTP(&http.Transport{
			TLSClientConfig:   server.Client().Transport.(*http.Transport).TLSClientConfig.Clone(),
			ForceAttemptHTTP2: true, IdleConnTimeout: time.Minute,
		})
		from := func(ctx context.Context, path string) string {
			r, _ := http.NewRequestWithContext(ctx, http.MethodGet, server.URL+path, nil)
			response, err := transport.RoundTrip(r)
			if err != nil {
				return ""
			}
			defer response.Body.Close()
			if response.ProtoMajor != major {
				t.Errorf("got %s, want HTTP/%d", response.Proto, major)
			}
			address, _ := io.ReadAll(response.Body)
			return string(address)
		}
		first, slow := from(t.Context(), "/"), make(chan string)
		go func() { slow <- from(t.Context(), "/slow") }() // ends with release
		<-s.arrived
		from(s.late, "/silent")
		close(s.release)
		if got := <-slow; got == "" || got != first {
			t.Errorf("HTTP/%d: the request in progress came from %q, want %q", major, got, first)
		}
		second := from(t.Context(), "/misdirected")
		if third := from(t.Context(), "/"); second == first || third == second || third == "" {
			t.Errorf("HTTP/%d: got the connections %q, %q and %q, want three", major, first, second, third)
		}
	}
}

// TestUnavailableAddressOfANameIsLeft has three servers behind a name, of which one serves.
func TestUnavailableAddressOfANameIsLeft(t *testing.T) {
	ips := []string{"127.0.0.2", "127.0.0.4", "127.0.0.3"}
	var port string
	for _, ip := range ips {
		l, err := net.Listen("tcp", net.JoinHostPort(ip, cmp.Or(port, "0")))
		if err != nil {
			t.Fatal(err)
		}
		_, port, _ = net.SplitHostPort(l.Addr().String())
		s := &http.Server{Handler: http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			if ip != "127.0.0.4" {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
		})}
		go s.Serve(l) // ended by Close
		defer s.Close()
	}
	resolver := lookup.New(func(context.Context, string) ([]string, error) { return ips, nil })
	defer resolver.Close()
	c := http.Client{Transport: watchHTTP(&http.Transport{IdleConnTimeout: time.Minute}, resolver)}
	defer c.CloseIdleConnections()
	var got []int
	for range 5 {
		response, err := c.Get("http://db.test:" + port)
		if err != nil {
			t.Fatal(err)
		}
		got = append(got, response.StatusCode)
		_ = response.Body.Close()
	}
	if got[0] != http.StatusServiceUnavailable || got[3] != http.StatusOK || got[4] != http.StatusOK {
		t.Errorf("got the statuses %v, want 503 first, and 200 once each address was tried", got)
	}
}
