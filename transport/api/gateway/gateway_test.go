package gateway_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/api/wire"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TestGatewayAnswersFromItsOwnHistoryOnly, also before it has noticed the next one: a stream would
// continue at the same index of another log.
func TestGatewayAnswersFromItsOwnHistoryOnly(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		c.history.Store(&core.History{ID: 6, After: 5})
		c.dialed.Range(func(conn, _ any) bool { return conn.(net.Conn).Close() == nil }) // nodes restart
		for i := range 40 {
			r := core.Request{Kind: core.RequestQuery, Level: core.Linearizable, Node: core.NodeID(i % 4)}
			if _, err := api.Do(t.Context(), c, r); err == nil {
				t.Fatalf("query %d, for node %d, was answered", i, r.Node)
			}
			<-time.After(10 * time.Millisecond)
		}
	})
}

// node is a mock that answers with its id as the index, and the listener of its server.
type node struct {
	*cluster
	id     core.NodeID
	server *native.Server
	conns  chan net.Conn
	closed chan struct{}
	own    atomic.Pointer[core.History] // nil: that of the cluster
}

// cluster has three nodes, of which node 1 leads.
type cluster struct {
	*gateway.Gateway
	nodes   map[string]*node
	history atomic.Pointer[core.History]
	version atomic.Int64 // of the machine
	dialed  sync.Map     // its keys are all connections
}

func (n *node) Submit(requests []core.Request) {
	for _, r := range requests {
		if string(r.Data) == string(api.DescribeQuery()) {
			r.Data = value.AppendString(nil, fmt.Sprintf(`{"Name":"m","Version":%d}`, n.version.Load()))
		}
		r.Caller.Replied(r.Token,
			core.Reply{Leader: 1, Index: core.Index(n.id), Result: core.Result{Value: r.Data}})
	}
}

func (n *node) Status() core.NodeStatus {
	return core.NodeStatus{Node: n.id, Cluster: 7, History: n.origin(),
		Groups: []core.GroupStatus{{Group: core.DefaultGroup, Leader: 1}}}
}

func (n *node) origin() *core.History { return cmp.Or(n.own.Load(), n.history.Load()) }

func (n *node) Addr() net.Addr { return &net.UnixAddr{} }
func (n *node) Close() error   { close(n.closed); return nil }

func (n *node) Accept() (net.Conn, error) {
	select {
	case c := <-n.conns:
		return c, nil
	case <-n.closed:
		return nil, net.ErrClosed
	}
}

func (c *cluster) dial(_ context.Context, address string) (net.Conn, error) {
	near, far := net.Pipe()
	select {
	case c.nodes[address].conns <- far:
		c.dialed.Store(far, nil)
		return near, nil
	case <-c.nodes[address].closed:
		return nil, net.ErrClosed
	}
}

// withGateway runs a test in virtual time.
func withGateway(t *testing.T, test func(*testing.T, *cluster)) {
	synctest.Test(t, func(t *testing.T) {
		c, addresses := &cluster{nodes: map[string]*node{}}, []string{"a", "b", "c"}
		c.history.Store(&core.History{ID: 5})
		var err error
		for i, address := range addresses {
			n := &node{
				cluster: c, id: core.NodeID(i + 1), conns: make(chan net.Conn), closed: make(chan struct{}),
			}
			if n.server, err = native.Serve(native.Config{
				Open:    func(string, string) (net.Listener, error) { return n, nil },
				History: func() core.History { return *n.origin() },
			}, n); err != nil {
				t.Fatal(err)
			}
			defer n.server.Close()
			c.nodes[address] = n
		}
		if c.Gateway, err = gateway.New(client.Config{Endpoints: addresses, Dial: c.dial}); err != nil {
			t.Fatal(err)
		}
		defer c.Close()
		test(t, c)
	})
}

// answers makes six stale reads, and counts the answers of each node.
func (c *cluster) answers(t *testing.T, query string, target core.NodeID) (counts [3]int) {
	t.Helper()
	for range 6 {
		reply, err := api.Do(t.Context(), c, core.Request{
			Kind: core.RequestQuery, Level: core.Stale, Node: target,
			Data: value.AppendString(value.AppendArray(nil, 1), query),
		})
		if err != nil {
			t.Fatal(err)
		}
		counts[reply.Index-1]++
	}
	return counts
}

func TestStaleReadsAreSpreadOverReadyNodes(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		if got := c.answers(t, "get", 0); got != [3]int{2, 2, 2} {
			t.Errorf("got %v", got)
		}
		if got := c.answers(t, "@events", 0); max(got[0], got[1], got[2]) != 6 {
			t.Errorf("pages of a stream: got %v, want one node", got)
		}
		_ = c.nodes["b"].server.Close()
		c.answers(t, "get", 0) // none fails before the next poll
		<-time.After(time.Second)
		if got := c.answers(t, "get", 0); got != [3]int{3, 0, 3} {
			t.Errorf("without node 2: got %v", got)
		}
	})
}

func TestTargetIsTheOnlyNodeAsked(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		if got := c.answers(t, "get", 3); got != [3]int{0, 0, 6} {
			t.Errorf("got %v", got)
		}
		if _, err := api.Do(t.Context(), c, core.Request{Node: 9}); !errors.Is(err, api.ErrWrongNode) {
			t.Errorf("an unknown node: got %v", err)
		}
	})
}

func TestReadyWhileAnyNodeIs(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		for i, address := range []string{"a", "b", "c"} {
			_ = c.nodes[address].server.Close()
			<-time.After(time.Second)
			if _, got := api.Checks(c.Status(), false); got != (i < 2) {
				t.Errorf("%d nodes are down: ready is %v", i+1, got)
			}
		}
	})
}

func TestDescriptionFollowsTheScript(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		for want := range 3 {
			if d, err := api.Describe(t.Context(), c); err != nil || d.Name != "m" || d.Version != want {
				t.Errorf("got %+v, %v, want version %d", d, err, want)
			}
			c.version.Add(1)
			<-time.After(250 * time.Millisecond)
		}
	})
}

func TestSessionsOfClientsEndWithTheirHistory(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		r := core.Request{Kind: core.RequestSession, Data: []byte("\x02\x07\x01\x00x")}
		reply, err := api.Do(t.Context(), c, r)
		if err != nil || string(reply.Result.Value) != string(r.Data) || c.History().ID != 5 {
			t.Errorf("got %q, %v in history %v", reply.Result.Value, err, c.History())
		}
		c.history.Store(&core.History{ID: 6, After: 5})
		select {
		case <-c.Restored():
		case <-time.After(time.Minute):
			t.Fatal("the new history was not noticed")
		}
		for range 3 {
			if _, err := api.Do(t.Context(), c, r); !errors.Is(err, client.ErrRestored) {
				t.Errorf("got %v, want ErrRestored", err)
			}
		}
	})
}

// TestClientsConnectWhileNoNodeAnswers is also about nodes that are too busy to answer a poll.
func TestClientsConnectWhileNoNodeAnswers(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		door := &node{conns: make(chan net.Conn), closed: make(chan struct{})}
		server, err := native.Serve(native.Config{
			Open: func(string, string) (net.Listener, error) { return door, nil },
		}, c)
		if err != nil {
			t.Fatal(err)
		}
		defer server.Close()
		for _, n := range c.nodes {
			_ = n.server.Close()
		}
		<-time.After(time.Minute)
		near, far := net.Pipe()
		defer near.Close()
		door.conns <- far
		var answer [wire.WelcomeBytes]byte
		if _, err = near.Write(wire.Hello{Version: wire.VersionOrigin}.Append(nil)); err == nil {
			_, err = io.ReadFull(near, answer[:])
		}
		if got, _ := wire.DecodeWelcome(answer[:]); err != nil || got.Refusal != 0 || got.Cluster != 7 {
			t.Errorf("got %+v, %v, want a welcome to cluster 7", got, err)
		}
	})
}

func TestStatusLacksTheClientsOfNodes(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		asked, err := c.StatusFor(t.Context())
		if err != nil || asked.Clients != nil || c.Status().Clients != nil {
			t.Errorf("got %+v, %v, and from the last poll %+v", asked.Clients, err, c.Status().Clients)
		}
	})
}

// TestClustersAreNotMixed: the gateway has met one cluster first, and then finds others.
func TestClustersAreNotMixed(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		ask := func() error {
			<-time.After(time.Second)
			_, err := api.Do(t.Context(), c, core.Request{Kind: core.RequestQuery})
			return err
		}
		c.nodes["b"].own.Store(&core.History{ID: 8})
		if err := ask(); err != nil {
			t.Errorf("with one stranger of three: %v", err)
		}
		c.nodes["c"].own.Store(&core.History{ID: 9})
		if err := ask(); !errors.Is(err, client.ErrSplit) {
			t.Errorf("with three clusters: got %v, want %v", err, client.ErrSplit)
		}
		if s := c.Status(); len(s.Groups) > 0 || !strings.Contains(s.Unreached, "c belongs to") {
			t.Errorf("with three clusters: got %+v", s)
		}
		c.nodes["c"].own.Store(nil)
		if err := ask(); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}

// TestGatewayUsesEachAddressOfAName has a name whose first node, which has two addresses, belongs
// to another cluster. Then the name gets the address of a further node.
func TestGatewayUsesEachAddressOfAName(t *testing.T) {
	withGateway(t, func(t *testing.T, c *cluster) {
		nodes := map[string]string{
			"10.0.0.1:1": "a", "[fd00::1]:1": "a", "10.0.0.2:1": "b", "10.0.0.3:1": "c",
		}
		var ips atomic.Pointer[[]string]
		byName := func(first ...string) *cluster {
			ips.Store(&first)
			g, err := gateway.New(client.Config{
				Endpoints: []string{"db:1"},
				Resolve:   func(context.Context, string) ([]string, error) { return *ips.Load(), nil },
				Dial: func(ctx context.Context, address string) (net.Conn, error) {
					return c.dial(ctx, nodes[address])
				},
			})
			if err != nil {
				t.Fatal(err)
			}
			t.Cleanup(func() { _ = g.Close() })
			return &cluster{Gateway: g}
		}
		c.nodes["a"].own.Store(&core.History{ID: 9})
		mixed := byName("10.0.0.1", "fd00::1", "10.0.0.2", "10.0.0.3")
		if got := mixed.answers(t, "get", 0); got != [3]int{0, 3, 3} {
			t.Errorf("beside a stranger: got %v", got)
		}
		growing := byName("10.0.0.2")
		ips.Store(&[]string{"10.0.0.2", "10.0.0.3"})
		<-time.After(10 * time.Second)
		if got := growing.answers(t, "get", 0); got != [3]int{0, 3, 3} {
			t.Errorf("with a further address: got %v", got)
		}
	})
}
