package server

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"google.golang.org/grpc/test/bufconn"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/memory"
)

// teller is the script of a fleet.
const teller = `local kv = state.map("kv") return { name = "teller", version = 1,
	commands = { put = function(k, v) kv:set(k, v) emit("put", v) end },
	queries = { get = function(k) return kv:get(k) end } }`

// gatewayAddr is where the gateway of a fleet listens.
const gatewayAddr = "127.0.0.1:7000"

// fleet is a cluster of whole nodes and their clients, in virtual time and without sockets.
type fleet struct {
	t       *testing.T
	dir     string
	network string // between the nodes
	nodes   map[core.NodeID]*Node
	http    http.Client
	token   string // of requests by HTTP; empty: none

	mu        sync.Mutex
	listeners map[string]*bufconn.Listener
}

// withFleet runs a test with the nodes 1 to size.
func withFleet(t *testing.T, size core.NodeID, test func(f *fleet)) {
	dir := t.TempDir()
	write(t, filepath.Join(dir, "teller.lua"), teller)
	inVirtualTime(t, func(t *testing.T) {
		f := &fleet{
			t: t, dir: dir, network: dir,
			nodes: map[core.NodeID]*Node{}, listeners: map[string]*bufconn.Listener{},
		}
		f.http.Transport = &http.Transport{
			DisableKeepAlives: true,
			DialContext: func(ctx context.Context, _, address string) (net.Conn, error) {
				return f.dial(ctx, address)
			},
		}
		t.Cleanup(func() {
			for id := range f.nodes {
				f.stop(id)
			}
			<-time.After(time.Minute) // for the timers of connections
		})
		for id := range size {
			f.start(id+1, func(c *Config) {
				for other := range size {
					if other != id {
						c.Peers = append(c.Peers, Peer{ID: other + 1, Addr: peerAddr(other + 1)})
					}
				}
			})
		}
		f.put("ready", 1)
		f.pass(time.Second)
		test(f)
	})
}

func peerAddr(id core.NodeID) string { return fmt.Sprint("127.0.0.1:", 9000+id) }

// clientAddr returns an address that cannot be guessed from the id or from peerAddr.
func clientAddr(id core.NodeID) string { return fmt.Sprint("127.0.0.1:", 7000+id*id*7) }

// start starts a node on the directory that it had before, if any. change may be nil.
func (f *fleet) start(id core.NodeID, change func(*Config)) {
	c := Config{
		ID: id, Dir: filepath.Join(f.dir, fmt.Sprint(id)), Seed: uint64(id), Priority: int(id),
		Listen: peerAddr(id), APIListen: clientAddr(id), Tick: 50 * time.Millisecond,
		Transports: []Plugin{{"memory", map[string]string{"network": f.network}}},
		Machine:    Plugin{Options: map[string]string{"script": filepath.Join(f.dir, "teller.lua")}},
		ListenAPI:  f.listen,
	}
	if change != nil {
		change(&c)
	}
	f.nodes[id] = must(Start(context.Background(), c))
}

func (f *fleet) stop(id core.NodeID) {
	_ = f.nodes[id].Close() // a node that was removed says so
	delete(f.nodes, id)
}

func (f *fleet) isolate(id core.NodeID) { memory.Named(f.network).Isolate(core.Addr(peerAddr(id))) }

func (f *fleet) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

// first returns the running node with the lowest id.
func (f *fleet) first() *Node { return f.nodes[slices.Min(slices.Collect(maps.Keys(f.nodes)))] }

func (f *fleet) put(key string, value any) {
	f.t.Helper()
	ctx, cancel := context.WithTimeout(f.t.Context(), 10*time.Second)
	defer cancel()
	if _, err := f.first().Call(ctx, "put", key, value); err != nil {
		f.t.Fatalf("put %s: %v", key, err)
	}
}

func (f *fleet) change(step core.ChangeStep) {
	f.t.Helper()
	data := must(json.Marshal(core.Change{Steps: []core.ChangeStep{step}, Force: step.Addr == ""}))
	_, err := f.first().Do(f.t.Context(), core.Request{Kind: core.RequestChange, Data: data})
	if err != nil {
		f.t.Fatalf("%+v: %v", step, err)
	}
}

// serveGateway starts a gateway that is given these nodes.
func (f *fleet) serveGateway(ids ...core.NodeID) *gateway.Gateway {
	config, given := client.Config{Dial: f.dial, Seed: 1}, map[string]core.NodeID{}
	for _, id := range ids {
		config.Endpoints, given[clientAddr(id)] = append(config.Endpoints, clientAddr(id)), id
	}
	g := must(gateway.New(config))
	s := must(clients.Serve(clients.Config{
		Listen: gatewayAddr, Open: f.listen, Env: plugins.Env{Clients: &plugins.Clients{
			History: g.History, StatusAt: config.StatusAt, Endpoints: given,
		}},
	}, g))
	f.t.Cleanup(func() { _, _ = s.Close(), g.Close() })
	return g
}

func (f *fleet) listen(_, address string) (net.Listener, error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.listeners[address] = bufconn.Listen(64 << 10)
	return &numbering{Listener: f.listeners[address]}, nil
}

func (f *fleet) dial(ctx context.Context, address string) (net.Conn, error) {
	f.mu.Lock()
	l := f.listeners[address]
	f.mu.Unlock()
	if l == nil {
		return nil, syscall.ECONNREFUSED
	}
	return l.DialContext(ctx)
}

// numbering is a listener whose connections come from different ports.
type numbering struct {
	net.Listener
	accepted atomic.Int32
}

func (l *numbering) Accept() (net.Conn, error) {
	c, err := l.Listener.Accept()
	if err != nil {
		return nil, net.ErrClosed
	}
	return numbered{c, int(l.accepted.Add(1))}, nil
}

type numbered struct {
	net.Conn
	port int
}

func (c numbered) RemoteAddr() net.Addr {
	return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1), Port: c.port}
}

// get sends a request by HTTP. headers are names and values.
func (f *fleet) get(ctx context.Context, url string, headers ...string) *http.Response {
	r := must(http.NewRequestWithContext(ctx, "GET", "http://"+url, nil))
	for pair := range slices.Chunk(headers, 2) {
		r.Header.Set(pair[0], pair[1])
	}
	if f.token != "" {
		r.Header.Set("Authorization", "Bearer "+f.token)
	}
	return must(f.http.Do(r))
}

// text returns the status and the body of the answer to a request.
func (f *fleet) text(url string, headers ...string) string {
	response := f.get(f.t.Context(), url, headers...)
	defer response.Body.Close()
	return fmt.Sprint(response.StatusCode, " ", string(must(io.ReadAll(response.Body))))
}

// tap is a stream of server-sent events.
type tap struct {
	f     *fleet
	close context.CancelFunc
	news  chan message
	id    string // of the last message that was taken
}

// message is the name of an event or, if it has none, its value; "end" if the stream has ended.
type message struct{ text, id string }

// tap opens a stream after an id, if that is not empty.
func (f *fleet) tap(url, id string) *tap {
	f.t.Helper()
	ctx, cancel := context.WithCancel(f.t.Context())
	s := &tap{f: f, close: cancel, news: make(chan message, 4096), id: id}
	response := f.get(ctx, url, "Last-Event-ID", id)
	if response.StatusCode != http.StatusOK {
		f.t.Fatalf("%s: %s", url, must(io.ReadAll(response.Body)))
	}
	go func() { // ends with the stream
		defer response.Body.Close()
		var m message
		for lines := bufio.NewScanner(response.Body); lines.Scan(); {
			switch field, text, _ := strings.Cut(lines.Text(), ": "); field {
			case "event":
				m.text = text
			case "id":
				m.id = text
			case "data":
				var data struct{ Value any }
				_ = json.Unmarshal([]byte(text), &data)
				s.news <- message{cmp.Or(m.text, fmt.Sprint(data.Value)), m.id}
				m = message{}
			}
		}
		s.news <- message{"end", "none"}
	}()
	return s
}

// take returns the messages that have come within d. Each must have an id.
func (s *tap) take(d time.Duration) (texts []string) {
	s.f.t.Helper()
	for s.f.pass(d); len(s.news) > 0; {
		m := <-s.news
		if m.id == "" {
			s.f.t.Errorf("message %s has no id", m.text)
		}
		if texts = append(texts, m.text); m.text != "end" {
			s.id = m.id
		}
	}
	return texts
}

// want checks the messages that have come within d.
func (s *tap) want(d time.Duration, want string) {
	s.f.t.Helper()
	if got := strings.Join(s.take(d), " "); got != want {
		s.f.t.Errorf("got %q, want %q", got, want)
	}
}

// wantCount checks that the news of the stream are the numbers from 1 to n.
func (s *tap) wantCount(n int) {
	s.f.t.Helper()
	got := slices.DeleteFunc(s.take(3*time.Second), func(m string) bool { return m == "alive" })
	for i := range max(n, len(got)) {
		if i >= len(got) || i >= n || got[i] != fmt.Sprint(i+1) {
			s.f.t.Errorf("got %v, want the numbers from 1 to %d", got, n)
			return
		}
	}
}
