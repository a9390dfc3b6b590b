package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/native"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// site has mock hosts, and the name db for some of them. Each node has the machine t0.
type site struct {
	t       *testing.T
	network network
	hosts   sync.Map // *siteHost by IP address; the others are off
	ips     atomic.Pointer[[]string]
	delay   atomic.Int64 // of a lookup
	lookups atomic.Int64
	dials   atomic.Int64
}

// siteHost is a host of a site.
type siteHost struct {
	fleetNode
	machine *view
	delay   time.Duration // of a connection
	refuses bool
}

// withSite runs a test in virtual time. The name has the nodes 1 to 3, at 10.0.0.1 to 10.0.0.3.
func withSite(t *testing.T, test func(*testing.T, *site)) {
	t.Helper()
	synctest.Test(t, func(t *testing.T) {
		s := &site{t: t, network: newNetwork()}
		for id := range core.NodeID(3) {
			s.add(id+1, 5, fmt.Sprint("10.0.0.", id+1))
		}
		s.name("10.0.0.1", "10.0.0.2", "10.0.0.3")
		test(t, s)
	})
}

func (s *site) name(ips ...string) { s.ips.Store(&ips) }

// add starts a node of a history, in place of any other at its addresses.
func (s *site) add(id core.NodeID, history core.HistoryID, ips ...string) *siteHost {
	h := &siteHost{machine: &view{id: 100 + history, dropped: make(chan struct{})}}
	h.id, h.of.History.ID = id, history
	h.answer(h.echo)
	h.machines.Store("t0", h.machine)
	var err error
	h.server, err = native.Serve(native.Config{Open: s.network.listen, History: h.history}, h)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = h.server.Close() })
	for _, ip := range ips {
		s.hosts.Store(ip, h)
	}
	return h
}

func (h *siteHost) answer(f func(core.Request) *core.Reply) {
	h.set(f)
	h.machine.set(f)
}

func (s *site) host(ip string) *siteHost {
	found, _ := s.hosts.Load(ip)
	h, _ := found.(*siteHost)
	return h
}

func (s *site) resolve(ctx context.Context, _ string) ([]string, error) {
	s.lookups.Add(1)
	select {
	case <-time.After(time.Duration(s.delay.Load())):
		return *s.ips.Load(), nil
	case <-ctx.Done():
		return nil, ctx.Err()
	}
}

func (s *site) dial(ctx context.Context, address string) (net.Conn, error) {
	s.dials.Add(1)
	ip, _, _ := net.SplitHostPort(address)
	h := s.host(ip)
	switch {
	case h == nil:
		<-ctx.Done()
		return nil, ctx.Err()
	case h.refuses:
		return nil, syscall.ECONNREFUSED
	}
	<-time.After(h.delay + time.Millisecond)
	link, err := s.network.dial(ctx, h.addr())
	if err != nil {
		return nil, err
	}
	return fleetLink{link, &h.fleetNode}, nil
}

// open returns a client of the name, with the default timeouts unless c has others.
func (s *site) open(c client.Config) *client.Client {
	c.Endpoints, c.Dial, c.Resolve, c.NoSession = []string{"db:1"}, s.dial, s.resolve, true
	opened, err := client.New(c)
	if err != nil {
		s.t.Fatal(err)
	}
	s.t.Cleanup(func() { _ = opened.Close() })
	return opened
}

// clients are the ways to reach a machine.
var clients = map[string]func(*site, client.Config) *client.Client{
	"default": (*site).open,
	"machine": func(s *site, c client.Config) *client.Client {
		c.Machine = "t0"
		return s.open(c)
	},
	"view": func(s *site, c client.Config) *client.Client {
		view, _ := s.open(c).On("t0")
		return view
	},
	"view of a used client": func(s *site, c client.Config) *client.Client {
		parent := s.open(c)
		parent.Origin(s.t.Context())
		view, _ := parent.On("t0")
		return view
	},
}

// forEachClient runs a test for each kind of client, with seeds that begin at different addresses.
func forEachClient(t *testing.T, test func(*testing.T, *site, func(client.Config) *client.Client)) {
	for name, open := range clients {
		t.Run(name, func(t *testing.T) {
			for seed := range uint64(6) {
				withSite(t, func(t *testing.T, s *site) {
					test(t, s, func(c client.Config) *client.Client {
						c.Seed = seed + 1
						return open(s, c)
					})
				})
			}
		})
	}
}

var noLeader = refuse(&core.NotLeaderError{})

func TestOneBadAddressOfANameStopsNoClient(t *testing.T) {
	const first = "10.0.0.1"
	for name, fault := range map[string]func(*site){
		"off":      func(s *site) { s.hosts.Delete(first) },
		"refusing": func(s *site) { s.host(first).refuses = true },
		"hanging":  func(s *site) { s.host(first).isCut.Store(true) },
		"cut off":  func(s *site) { s.host(first).answer(noLeader) },
		"waiting":  func(s *site) { s.add(1, 0, first).answer(noLeader) },
		"stranger": func(s *site) { s.add(1, 6, first) },
		"stranger without the machine, at two addresses": func(s *site) {
			s.add(1, 6, first, "fd00::1").machines.Clear()
			s.name(first, "fd00::1", "10.0.0.2", "10.0.0.3")
		},
	} {
		t.Run(name, func(t *testing.T) {
			forEachClient(t, func(t *testing.T, s *site, open func(client.Config) *client.Client) {
				fault(s)
				c := open(client.Config{})
				for _, r := range []client.Request{put("x"), get("x")} {
					got, err := c.Do(t.Context(), r)
					if want := fmt.Sprintf("db@10.0.0.%d:1", got.Node); err != nil || got.Node == 1 ||
						got.Endpoint != want {
						t.Errorf("got %+v, %v", got, err)
					}
				}
			})
		})
	}
}

func TestClientFollowsTheAddressesOfAName(t *testing.T) {
	for name, fault := range map[string]func(*siteHost){
		"off":     func(h *siteHost) { h.isCut.Store(true) },
		"removed": func(h *siteHost) { h.answer(noLeader) },
	} {
		for _, before := range [][]string{{"10.0.0.1"}, {"10.0.0.1", "10.0.0.2"}} {
			t.Run(fmt.Sprint(name, len(before)), func(t *testing.T) {
				forEachClient(t, func(t *testing.T, s *site, open func(client.Config) *client.Client) {
					s.name(before...)
					c := open(client.Config{Timeout: 10 * time.Second})
					if _, err := c.Do(t.Context(), get("x")); err != nil {
						t.Fatal(err)
					}
					s.name("10.0.0.3")
					for _, ip := range before {
						fault(s.host(ip))
					}
					if got, err := c.Do(t.Context(), get("x")); err != nil || got.Node != 3 {
						t.Errorf("got node %d, %v", got.Node, err)
					}
				})
			})
		}
	}
}

func TestFormerAddressesAreDroppedButNotForAFailedLookup(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		c := s.open(client.Config{})
		c.Origin(t.Context())
		endpointsLater := func() []string {
			<-time.After(time.Minute)
			_, _ = c.Status(t.Context(), "")
			synctest.Wait()
			return slices.Sorted(slices.Values(c.Endpoints()))
		}
		s.name()
		if got := endpointsLater(); len(got) != 3 {
			t.Errorf("without an answer: got %v", got)
		}
		s.name("10.0.0.3", "10.0.0.4")
		_ = s.host("10.0.0.1").server.Close()
		want := []string{"db@10.0.0.2:1", "db@10.0.0.3:1", "db@10.0.0.4:1"} // 2 is still connected
		if got := endpointsLater(); !slices.Equal(got, want) {
			t.Errorf("got %v, want %v", got, want)
		}
	})
}

// TestLookupOutlivesDialTimeout has a first name server that is down, and a node of another cluster
// that is the first to answer, at the end of the time for a choice.
func TestLookupOutlivesDialTimeout(t *testing.T) {
	forEachClient(t, func(t *testing.T, s *site, open func(client.Config) *client.Client) {
		s.delay.Store(int64(5 * time.Second))
		s.add(1, 6, "10.0.0.1")
		s.host("10.0.0.2").delay, s.host("10.0.0.3").delay = time.Second/5, time.Second/5
		c := open(client.Config{Timeout: 10 * time.Second})
		if got, err := c.Do(t.Context(), put("x")); err != nil || got.Node == 1 {
			t.Errorf("got node %d, %v", got.Node, err)
		}
	})
}

func TestStatusOutlastsASlowLookupAndAHangingHost(t *testing.T) {
	for _, endpoint := range []string{"", "db:1"} {
		withSite(t, func(t *testing.T, s *site) {
			s.delay.Store(int64(5 * time.Second))
			s.host("10.0.0.1").isCut.Store(true)
			c := s.open(client.Config{Timeout: 6 * time.Second})
			if got, err := c.Status(t.Context(), endpoint); err != nil || got.Node != 2 {
				t.Errorf("%q: got node %d, %v", endpoint, got.Node, err)
			}
		})
	}
}

func TestStatusPassesAConnectionThatHangs(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		c := s.open(client.Config{})
		c.Origin(t.Context())
		first, _ := c.Status(t.Context(), "")
		s.host(fmt.Sprint("10.0.0.", first.Node)).isCut.Store(true)
		for _, limit := range []time.Duration{3 * time.Second, time.Second} {
			began := time.Now()
			if _, err := c.Status(t.Context(), ""); err != nil || time.Since(began) > limit {
				t.Errorf("got %v in %v", err, time.Since(began))
			}
		}
	})
}

func TestNameAsTargetStaysWithOneNode(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.hosts.Delete("10.0.0.1")
		c, r := s.open(client.Config{}), get("x")
		r.Target = "db:1"
		for range 3 {
			if got, err := c.Do(t.Context(), r); err != nil || got.Node != 2 || got.Endpoint != "db:1" {
				t.Errorf("got %+v, %v", got, err)
			}
		}
		s.host("10.0.0.3").answer(func(core.Request) *core.Reply { return &core.Reply{} })
		if err := c.Backup(t.Context(), "db@10.0.0.3:1", io.Discard); err != nil {
			t.Error(err)
		}
	})
}

func TestNameWithMoreAddressesThanMaxEndpoints(t *testing.T) {
	forEachClient(t, func(t *testing.T, s *site, open func(client.Config) *client.Client) {
		var ips []string
		refusing := &siteHost{refuses: true}
		for i := range 3 * client.MaxEndpoints {
			ips = append(ips, fmt.Sprint("10.0.1.", i))
			s.hosts.Store(ips[i], refusing)
		}
		s.name(append(ips, "10.0.0.3")...)
		c := open(client.Config{Timeout: time.Minute})
		if _, err := c.Do(t.Context(), put("x")); err != nil || len(c.Endpoints()) > client.MaxEndpoints {
			t.Errorf("got %v with %d endpoints", err, len(c.Endpoints()))
		}
	})
}

func TestCostOfAName(t *testing.T) {
	for name, want := range map[string]struct {
		ips              []string
		endpoints, dials int
		took             time.Duration
	}{
		"one address": {[]string{"10.0.0.1"}, 1, 1, time.Millisecond},
		"loopback":    {[]string{"::1", "127.0.0.1"}, 1, 2, time.Millisecond},
		"three hosts": {[]string{"10.0.0.1", "10.0.0.2", "10.0.0.3"}, 3, 3, time.Millisecond},
		"IPv6 is off": {[]string{"fd00::1", "10.0.0.1"}, 2, 2, 300 * time.Millisecond},
	} {
		withSite(t, func(t *testing.T, s *site) {
			s.hosts.Store("::1", &siteHost{refuses: true})
			s.hosts.Store("127.0.0.1", s.host("10.0.0.1"))
			s.name(want.ips...)
			c, began := s.open(client.Config{}), time.Now()
			for range 100 {
				if _, err := c.Do(t.Context(), put("x")); err != nil {
					t.Fatal(err)
				}
			}
			all, err := client.Config{Resolve: s.resolve}.Addresses(t.Context(), "db:1")
			got := slices.Sorted(slices.Values(c.Endpoints()))
			if err != nil || !slices.Equal(got, all) || len(got) != want.endpoints ||
				int(s.dials.Load()) != want.dials || s.lookups.Load() != 2 || time.Since(began) > want.took {
				t.Errorf("%s: got %v and %v, %v after %d dials, %d lookups and %v", name, got, all, err,
					s.dials.Load(), s.lookups.Load(), time.Since(began))
			}
		})
	}
}

func TestErrorNamesEachAddressWithItsName(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.host("10.0.0.1").refuses = true
		s.host("10.0.0.2").answer(noLeader)
		s.hosts.Delete("10.0.0.3")
		_, err := s.open(client.Config{}).Do(t.Context(), put("x"))
		for _, want := range []string{
			"only 1 of 3 nodes is reachable (db@10.0.0.2:1)", "db@10.0.0.1:1: connection refused",
			"db@10.0.0.3:1: ",
		} {
			if !errors.Is(err, client.ErrUnavailable) || !strings.Contains(err.Error(), want) {
				t.Errorf("got %v, want %q", err, want)
			}
		}
		s.name("10.0.0.1")
		_, err = s.open(client.Config{}).Do(t.Context(), put("x"))
		if !errors.Is(err, syscall.ECONNREFUSED) || !strings.Contains(err.Error(), "db:1: ") {
			t.Errorf("with one address: got %v", err)
		}
	})
}

func TestOwnDialWithoutResolveGetsTheName(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		c := open(t, client.Config{
			Endpoints: []string{"db:1"},
			Dial: func(ctx context.Context, address string) (net.Conn, error) {
				if address != "db:1" {
					t.Errorf("Dial got %s", address)
				}
				return s.dial(ctx, "10.0.0.1:1")
			},
		})
		if got, err := c.Do(t.Context(), put("x")); err != nil || got.Endpoint != "db:1" {
			t.Errorf("got %+v, %v", got, err)
		}
	})
}

// answered is a core.Caller that passes on its replies.
type answered chan core.Reply

func (a answered) Replied(_ uint64, r core.Reply) { a <- r }

func TestFirstEndpointOfARouteMayBeASplitName(t *testing.T) {
	withSite(t, func(t *testing.T, s *site) {
		s.delay.Store(int64(time.Millisecond))
		c, replies := s.open(client.Config{}), make(answered, 1)
		c.Forward(core.Request{Kind: core.RequestQuery, Caller: replies}, client.Route{First: "db:1"})
		if r := <-replies; r.Err != nil || s.lookups.Load() > 10 {
			t.Errorf("got %v after %d lookups", r.Err, s.lookups.Load())
		}
	})
}
