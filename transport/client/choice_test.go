package client_test

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// The origins of endpoints. The history of restored continues that of production.
var (
	production = client.Origin{Cluster: 7, Name: "production", History: core.History{ID: 0xa}}
	restored   = client.Origin{Cluster: 8, Name: "new", History: core.History{ID: 0xb, After: 0xa}}
	recovered  = client.Origin{Cluster: 7, Name: "production", History: restored.History}
	trial      = client.Origin{Cluster: 9, Name: "trial", History: core.History{ID: 0xc}}
	namesake   = client.Origin{Cluster: 7, Name: "production", History: core.History{ID: 0xd}}
	beginning  = client.Origin{Cluster: 7, Name: "production"}
)

// place starts a node with an origin at address i, where another node may have listened before.
func (n network) place(t *testing.T, i int, of client.Origin) *node {
	t.Helper()
	address := fmt.Sprint("server ", i)
	at := &node{id: core.NodeID(i + 1), of: of}
	at.set(at.echo)
	at.start(t, native.Config{
		Grace: time.Millisecond,
		Open: func(string, string) (net.Listener, error) {
			return n.add(address), nil
		},
	})
	return at
}

func (n network) places(t *testing.T, origins ...client.Origin) (nodes cluster) {
	t.Helper()
	for i, of := range origins {
		nodes = append(nodes, n.place(t, i, of))
	}
	return nodes
}

// TestQueryForOneNodeTellsOfARestore checks that no answer of the new history precedes ErrRestored.
func TestQueryForOneNodeTellsOfARestore(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		nodes := n.places(t, production, production, production)
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
		if _, err := c.Do(t.Context(), put("a")); err != nil {
			t.Fatal(err)
		}
		for i := range nodes {
			_ = nodes[i].server.Close()
			nodes[i] = n.place(t, i, restored)
		}
		query := client.Request{Kind: core.RequestQuery, Target: nodes.addrs()[0], Data: []byte("q")}
		for range 5 {
			_, err := c.Do(t.Context(), query)
			if errors.Is(err, client.ErrRestored) {
				return
			}
			if err == nil {
				break
			}
		}
		t.Error("the client was not told")
	})
}

// TestClientStaysWithMostEndpoints checks that no request reaches an endpoint of another cluster if
// two of three endpoints belong together. The seed determines the first endpoint.
func TestClientStaysWithMostEndpoints(t *testing.T) {
	for _, other := range []client.Origin{trial, namesake, restored} {
		for seed := range uint64(6) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork()
				nodes := n.places(t, production, production, other)
				c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Seed: seed + 1})
				for _, r := range []client.Request{
					put("x"), get("x"), {Kind: core.RequestQuery, Level: core.Stale}, put("y"),
				} {
					if _, err := c.Do(t.Context(), r); err != nil {
						t.Errorf("of %v, seed %d: %v", other, seed, err)
					}
				}
				r := put("x")
				r.Target = nodes[2].addr()
				_, err := c.Do(t.Context(), r)
				if !errors.Is(err, client.ErrStranger) || !strings.Contains(err.Error(), other.String()) ||
					!strings.Contains(err.Error(), r.Target) {
					t.Errorf("got %v, want that %s is of %v", err, r.Target, other)
				}
				if _, err := c.Status(t.Context(), r.Target); err != nil {
					t.Errorf("anybody may tell how he is: %v", err)
				}
				if got := nodes[2].asked.Load(); got != 0 {
					t.Errorf("%d requests went to %v", got, other)
				}
			})
		}
	}
}

// TestDescendantPrevails gives the old history most endpoints, and the first answers.
func TestDescendantPrevails(t *testing.T) {
	twice := restored
	twice.History = core.History{ID: 0xe, After: 0xb, Earlier: 0xa}
	for _, next := range []client.Origin{restored, recovered, twice} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork()
			nodes := n.places(t, production, production, production, next, next)
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				if slices.Contains(nodes[3:].addrs(), address) {
					<-time.After(100 * time.Millisecond)
				}
				return n.dial(ctx, address)
			}
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: dial})
			_, err := c.Do(t.Context(), put("x"))
			if got := nodes[3].asked.Load() + nodes[4].asked.Load(); err != nil || got != 1 {
				t.Errorf("%v has got %d requests: %v", next, got, err)
			}
		})
	}
}

// TestRunningClientMeetsADescendant replaces nodes that the client does not use. A single one may
// be a trial, so it gets no request.
func TestRunningClientMeetsADescendant(t *testing.T) {
	for name, c := range map[string]struct {
		next     client.Origin
		replaced int
		want     error
	}{
		"two nodes":                   {restored, 2, client.ErrRestored},
		"one node under another name": {restored, 1, nil},
		"one node under its name":     {recovered, 1, client.ErrSplit},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newNetwork()
				nodes := n.places(t, slices.Repeat([]client.Origin{production}, 5)...)
				running := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Seed: 1})
				for range 3 {
					if _, err := running.Do(t.Context(), put("a")); err != nil {
						t.Fatal(err)
					}
				}
				var next cluster
				for at, old := range nodes {
					if old.asked.Load() == 0 && len(next) < c.replaced {
						_ = old.server.Close()
						next = append(next, n.place(t, at, c.next))
					}
				}
				synctest.Wait()
				if _, err := running.Status(t.Context(), next[0].addr()); err != nil {
					t.Fatal(err)
				}
				if _, err := running.Do(t.Context(), put("b")); !errors.Is(err, c.want) {
					t.Errorf("got %v, want %v", err, c.want)
				}
				fresh := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
				for _, each := range []*client.Client{running, fresh} {
					if _, err := each.Do(t.Context(), put("c")); (err != nil) != (c.want == client.ErrSplit) {
						t.Errorf("got %v after %v", err, c.want)
					}
				}
				got := next[0].asked.Load() + next[len(next)-1].asked.Load()
				if (got == 2) != (c.replaced == 2) || got > 0 && c.replaced == 1 {
					t.Errorf("the descendant has got %d requests", got)
				}
			})
		})
	}
}

// TestSilentEndpointIsAwaitedOnce makes the client choose again, by a node that may be a successor.
func TestSilentEndpointIsAwaitedOnce(t *testing.T) {
	for last, want := range map[string]time.Duration{"refuses": 0, "silent": 250 * time.Millisecond} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork()
			nodes := n.places(t, production, production, production, production, restored)
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				switch address {
				case "silent":
					<-ctx.Done()
					return nil, ctx.Err()
				case "refuses":
					return nil, errors.New("connection refused")
				}
				return n.dial(ctx, address)
			}
			c := open(t, client.Config{Endpoints: append(nodes.addrs(), last), Dial: dial})
			toTrial := put("x")
			toTrial.Target = nodes[4].addr()
			for range 3 {
				began := time.Now()
				if _, err := c.Do(t.Context(), put("x")); err != nil || time.Since(began) != want {
					t.Errorf("%s: got %v after %v, want %v", last, err, time.Since(began), want)
				}
				if _, err := c.Do(t.Context(), toTrial); !errors.Is(err, client.ErrStranger) {
					t.Errorf("got %v, want ErrStranger", err)
				}
				want = 0
				<-time.After(time.Minute)
			}
		})
	}
}

func TestTieIsNotDecided(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		nodes := n.places(t, production, trial)
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
		_, err := c.Do(t.Context(), put("x"))
		if !errors.Is(err, client.ErrSplit) || !errors.Is(err, client.ErrUnavailable) ||
			!strings.Contains(err.Error(), "--cluster") {
			t.Errorf("got %v, want ErrSplit", err)
		}
		c = open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Cluster: trial.Cluster})
		if _, err := c.Do(t.Context(), put("x")); err != nil || nodes[0].asked.Load() != 0 {
			t.Errorf("with a cluster: %v", err)
		}
	})
}

// TestSilentEndpointsAreNotWaitedFor bounds the time of the first request if one of two or three
// endpoints does not answer.
func TestSilentEndpointsAreNotWaitedFor(t *testing.T) {
	for size, most := range map[int]time.Duration{2: time.Second, 3: time.Second / 4} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork()
			nodes := n.places(t, production, production, production)[:size]
			dial := func(ctx context.Context, address string) (net.Conn, error) {
				if address == "server 1" {
					<-ctx.Done()
					return nil, ctx.Err()
				}
				return n.dial(ctx, address)
			}
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: dial})
			began := time.Now()
			_, err := c.Do(t.Context(), put("x"))
			if took := time.Since(began); err != nil || took > most {
				t.Errorf("%d endpoints: %v after %v, want at most %v", size, err, took, most)
			}
		})
	}
}

// TestAddressThatOthersTookIsLeft replaces the nodes at the client's endpoints by nodes of another
// history.
func TestAddressThatOthersTookIsLeft(t *testing.T) {
	for name, first := range map[string]client.Origin{
		"known at first": production, "begun since": beginning,
	} {
		synctest.Test(t, func(t *testing.T) {
			n := newNetwork()
			nodes := n.places(t, first, first, first)
			c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial})
			ask := func() {
				t.Helper()
				if _, err := c.Do(t.Context(), put("x")); err != nil {
					t.Errorf("%s: %v", name, err)
				}
			}
			ask()
			for _, node := range nodes {
				node.later.Store(&production.History)
			}
			ask() // the client learns the history
			for i := range 2 {
				_ = nodes[i].server.Close()
				nodes[i] = n.place(t, i, namesake)
				for range 4 {
					ask()
				}
				if got := nodes[i].asked.Load(); got != 0 {
					t.Errorf("%s: %d requests went to another history", name, got)
				}
			}
			_ = nodes[2].server.Close()
			if _, err := c.Do(t.Context(), put("x")); !errors.Is(err, client.ErrStranger) {
				t.Errorf("%s: got %v, want ErrStranger", name, err)
			}
		})
	}
}

// TestRestoredClusterIsToldOnce restores a cluster while a client has commands in flight. Exactly
// one later request fails with ErrRestored.
func TestRestoredClusterIsToldOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n, before, after := newNetwork(), newReplicated(), newReplicated()
		nodes := n.places(t, production, production, production)
		for _, node := range nodes {
			node.set(before.carryOut)
		}
		c := openWithSessions(t, client.Config{
			Endpoints: nodes.addrs(), Dial: n.dial, Timeout: 10 * time.Second,
		})
		if _, err := c.Do(t.Context(), put("a")); err != nil {
			t.Fatal(err)
		}
		var asked sync.WaitGroup
		for _, node := range nodes {
			node.set(never)
		}
		for range 8 {
			asked.Go(func() {
				if _, err := c.Do(t.Context(), put("b")); !errors.Is(err, core.ErrUnknownOutcome) {
					t.Errorf("in flight: got %v, want an unknown outcome", err)
				}
			})
		}
		synctest.Wait()
		for i := range nodes {
			_ = nodes[i].server.Close()
			nodes[i] = n.place(t, i, restored)
			nodes[i].set(after.carryOut)
		}
		asked.Wait()
		var told atomic.Int64
		for i := range 8 {
			asked.Go(func() {
				_, err := c.Do(t.Context(), put(fmt.Sprint("c", i)))
				if errors.Is(err, client.ErrRestored) {
					told.Add(1)
				} else if err != nil {
					t.Errorf("afterwards: %v", err)
				}
			})
		}
		asked.Wait()
		if told.Load() != 1 || after.opened != 1 {
			t.Errorf("%d requests were told, %d sessions opened, want 1 each", told.Load(), after.opened)
		}
		after.check(t, 7)
	})
}

// TestClientWaitsForRestoredClusterToBegin connects to the nodes of a restored cluster before its
// first leader begins the new history.
func TestClientWaitsForRestoredClusterToBegin(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNetwork()
		nodes := n.places(t, production, production, production)
		c := open(t, client.Config{Endpoints: nodes.addrs(), Dial: n.dial, Timeout: 5 * time.Second})
		if _, err := c.Do(t.Context(), put("a")); err != nil {
			t.Fatal(err)
		}
		for i := range nodes {
			_ = nodes[i].server.Close()
			nodes[i] = n.place(t, i, client.Origin{
				Cluster: restored.Cluster, Name: restored.Name, History: core.History{After: 0xa},
			})
		}
		if _, err := c.Do(t.Context(), put("b")); !errors.Is(err, client.ErrUnavailable) {
			t.Errorf("before it has begun: got %v, want ErrUnavailable", err)
		}
		for i := range nodes {
			nodes[i].later.Store(&restored.History)
		}
		if _, err := c.Do(t.Context(), put("c")); !errors.Is(err, client.ErrRestored) {
			t.Errorf("got %v, want ErrRestored", err)
		}
		if _, err := c.Do(t.Context(), put("d")); err != nil {
			t.Errorf("afterwards: %v", err)
		}
	})
}
