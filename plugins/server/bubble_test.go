package server

import (
	"context"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	_ "github.com/tidelock-raft/tidelock/transport/api/httpapi"
	"github.com/tidelock-raft/tidelock/transport/memory"
)

// bubble is a cluster of whole nodes in the virtual time of testing/synctest, on a network in
// memory. Node 1 is the preferred leader.
type bubble struct {
	t       *testing.T
	dir     string
	size    int
	network *memory.Network
	hosts   map[core.NodeID]*bubbleHost
	adjust  func(*Config)
}

// bubbleHost is a node with the parts of its computer that can go wrong.
type bubbleHost struct {
	*Node
	clock *steppedClock
	port  *pipeListener
	delay atomic.Int64 // of each message that arrives, one after the other
}

// bubbles has the running bubbles by their directory, for the transport.
var bubbles sync.Map

func init() {
	type options struct {
		Dir string `help:"directory of the test"`
	}
	plugins.RegisterTransport("bubble", func(e plugins.Env, o options) (core.Transport, error) {
		found, _ := bubbles.Load(o.Dir)
		b := found.(*bubble)
		return b.network.Join(memory.Config{
			Node: e.Node, Cluster: e.Cluster, Addr: e.Listen, Verifier: e.Verifier,
		}, slowInbox{e.Inbox, &b.hosts[e.Node].delay})
	})
}

// inBubble runs a test on a cluster of size nodes, once all are ready. adjust may be nil.
func inBubble(t *testing.T, size int, adjust func(*Config), test func(*testing.T, *bubble)) {
	inVirtualTime(t, func(t *testing.T) {
		b := &bubble{t, t.TempDir(), size, memory.NewNetwork(), map[core.NodeID]*bubbleHost{}, adjust}
		bubbles.Store(b.dir, b)
		defer bubbles.Delete(b.dir)
		for id := range core.NodeID(size) {
			b.hosts[id+1] = &bubbleHost{clock: &steppedClock{Clock: node.NewClock()}}
			b.start(id + 1)
		}
		defer func() {
			for id := range b.hosts {
				b.hosts[id].delay.Store(0)
				b.stop(id)
			}
			b.pass(10 * time.Second) // connections of clients end
		}()
		b.pass(5 * time.Second)
		for id := range b.hosts {
			b.wantReady(id, "")
		}
		test(t, b)
	})
}

func addrIn(id core.NodeID) core.Addr { return core.Addr(fmt.Sprintf("node%d:9000", id)) }

func (b *bubble) dirOf(id core.NodeID) string { return filepath.Join(b.dir, fmt.Sprint(id)) }

func (b *bubble) start(id core.NodeID) {
	b.t.Helper()
	h := b.hosts[id]
	h.port = &pipeListener{conns: make(chan net.Conn), closed: make(chan struct{})}
	c := Config{
		ID: id, Dir: b.dirOf(id), Listen: string(addrIn(id)), Seed: 1, Clock: h.clock,
		Priority: min(int(id)-1, 1), APIs: []Plugin{{Name: "http"}},
		ListenAPI:  func(string, string) (net.Listener, error) { return h.port, nil },
		Transports: []Plugin{{"bubble", map[string]string{"dir": b.dir}}},
	}
	for peer := core.NodeID(1); int(peer) <= b.size; peer++ {
		if peer != id {
			c.Peers = append(c.Peers, Peer{ID: peer, Addr: string(addrIn(peer))})
		}
	}
	if b.adjust != nil {
		b.adjust(&c)
	}
	var err error
	if h.Node, err = Start(context.Background(), c); err != nil {
		b.t.Fatal(err)
	}
}

func (b *bubble) stop(id core.NodeID) {
	if err := b.hosts[id].Close(); err != nil {
		b.t.Errorf("node %d: %v", id, err)
	}
}

func (b *bubble) pass(d time.Duration) {
	<-time.After(d)
	synctest.Wait()
}

func (b *bubble) group(id core.NodeID) core.GroupStatus {
	g, _ := b.hosts[id].Status().Group(core.DefaultGroup)
	return g
}

// do carries out a request at a node, and fails the test if that fails.
func (b *bubble) do(id core.NodeID, kind core.RequestKind, data string) core.Reply {
	b.t.Helper()
	ctx, cancel := context.WithTimeout(b.t.Context(), 10*time.Second)
	defer cancel()
	reply, err := b.hosts[id].Do(ctx, core.Request{Kind: kind, Data: []byte(data)})
	if err != nil {
		b.t.Fatalf("node %d: %v", id, err)
	}
	synctest.Wait() // for the status of all nodes, which follows the reply
	return reply
}

// http sends a request over a new connection, and returns the status and the body of the answer.
func (b *bubble) http(id core.NodeID, method, path, body string) (int, string) {
	b.t.Helper()
	c := http.Client{Transport: &http.Transport{
		DisableKeepAlives: true,
		DialContext: func(context.Context, string, string) (net.Conn, error) {
			return b.hosts[id].port.dial(), nil
		},
	}}
	request, err := http.NewRequest(method, "http://node"+path, strings.NewReader(body))
	if err != nil {
		b.t.Fatal(err)
	}
	response, err := c.Do(request)
	if err != nil {
		b.t.Fatal(err)
	}
	defer response.Body.Close()
	text, err := io.ReadAll(response.Body)
	if err != nil {
		b.t.Fatal(err)
	}
	return response.StatusCode, string(text)
}

// wantReady checks that a node is ready and that a write and a read succeed there. With a reason,
// it checks that the node is not ready for that reason, and that one of them fails.
func (b *bubble) wantReady(id core.NodeID, reason string) {
	b.t.Helper()
	status, text := b.http(id, "GET", "/readyz", "")
	if (status == http.StatusOK) != (reason == "") || !strings.Contains(text, reason) {
		b.t.Errorf("node %d: /readyz answers %d %s, want %q", id, status, text, reason)
	}
	wrote, _ := b.http(id, "POST", "/v1/commands/put?@timeout=1s", `["k","v"]`)
	read, _ := b.http(id, "GET", "/v1/queries/get?key=k&@timeout=1s", "")
	if (wrote == http.StatusOK && read == http.StatusOK) != (reason == "") {
		b.t.Errorf("node %d: a write gets %d and a read %d, want %q", id, wrote, read, reason)
	}
}

// Status implements diagnose.Client. An endpoint is the id of a node.
func (b *bubble) Status(_ context.Context, endpoint string) (core.NodeStatus, error) {
	return b.hosts[core.NodeID(endpoint[0]-'0')].Status(), nil
}

// wantCauses checks the causes that cluster why would report.
func (b *bubble) wantCauses(want string) {
	b.t.Helper()
	var nodes []diagnose.Node
	for id := range b.size {
		nodes = append(nodes, diagnose.Node{Endpoint: fmt.Sprint(id + 1)})
	}
	var got []string
	findings := diagnose.NewView(diagnose.Ask(b.t.Context(), b, nodes)).Findings()
	for _, f := range findings {
		if f.Cause != "disk_low" { // of the computer that runs the test
			got = append(got, fmt.Sprint(f.Cause, f.Nodes))
		}
	}
	if strings.Join(got, " ") != want {
		b.t.Errorf("got %+v, want %q", findings, want)
	}
}

// steppedClock is a clock whose time of day can be set.
type steppedClock struct {
	core.Clock
	ahead atomic.Int64
}

func (c *steppedClock) Wall() int64         { return c.Clock.Wall() + c.ahead.Load() }
func (c *steppedClock) set(d time.Duration) { c.ahead.Store(int64(d)) }

// slowInbox is the end of a slow link.
type slowInbox struct {
	core.Inbox
	delay *atomic.Int64
}

func (in slowInbox) Deliver(messages []core.Message) int {
	for i := range messages {
		if d := in.delay.Load(); d > 0 {
			<-time.After(time.Duration(d))
		}
		if in.Inbox.Deliver(messages[i:i+1]) == 0 {
			return i
		}
	}
	return len(messages)
}

// pipeListener is a listener in memory.
type pipeListener struct {
	conns  chan net.Conn
	closed chan struct{}
	once   sync.Once
}

func (l *pipeListener) dial() net.Conn {
	client, server := net.Pipe()
	select {
	case l.conns <- server:
	case <-l.closed:
		_ = server.Close()
	}
	return client
}

func (l *pipeListener) Accept() (net.Conn, error) {
	select {
	case c := <-l.conns:
		return c, nil
	case <-l.closed:
		return nil, net.ErrClosed
	}
}

func (l *pipeListener) Close() error {
	l.once.Do(func() { close(l.closed) })
	return nil
}

func (l *pipeListener) Addr() net.Addr { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// inVirtualTime is synctest.Test on one processor. With several, the race detector of Go 1.26 can
// crash in a bubble that has many timers: https://go.dev/issue/78156.
func inVirtualTime(t *testing.T, test func(*testing.T)) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	synctest.Test(t, test)
}
