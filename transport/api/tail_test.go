package api_test

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// The second watcher reads an entry between two waiting queries, before Streams has seen it.
func TestNewWatcherDelaysNoOther(t *testing.T) {
	for _, lacksNews := range []bool{false, true} {
		withServer(t, func(n *node, c *counted) {
			c.lacksNews.Store(lacksNews)
			n.streams.Close()
			n.streams = api.NewStreams(c)
			n.watch(api.Topic{Name: "a"})
			n.expect("alive 1.0")
			for range 6 { // the rounds then pause
				n.do("emit", "b", 1)
				synctest.Wait()
			}
			n.do("emit", "a", 1)
			n.watch(api.Topic{Name: "b"})
			n.expect("alive 8.0", `{"index":7,"number":0,"topic":"a","value":1} 7.1`)
		})
	}
}

// Only tick becomes an entry, so the count equals the index.
const ticker = `local count = state.value("count")
return { name = "ticker", version = 1,
	commands = {
		tick = function() count:set((count:get() or 0) + 1) emit("ticks") end,
		after = function(n) if (count:get() or 0) <= n then wait { "ticks" } end return true end },
	queries = { count = function() return count:get() or 0 end } }`

// tickClients run until ctx ends, and store the index of each tick that they learn of.
var tickClients = []func(ctx context.Context, n *node, seen *atomic.Uint64) error{
	func(ctx context.Context, n *node, seen *atomic.Uint64) error {
		return n.streams.Watch(ctx, api.Topic{From: api.Place{Index: 1}}, func(e api.Event) error {
			if e.Kind == api.Happened {
				seen.Store(uint64(e.Next.Index))
			}
			return nil
		})
	},
	func(ctx context.Context, n *node, seen *atomic.Uint64) error {
		count := n.call(core.RequestQuery, "count")
		return n.streams.Follow(ctx, count, api.Version{}, func(a api.Answer) error {
			seen.Store(uint64(a.Version.Index))
			return nil
		})
	},
	func(ctx context.Context, n *node, seen *atomic.Uint64) error {
		do := func(ctx context.Context, kind core.RequestKind, data []byte) (core.Reply, error) {
			if kind == core.RequestCommand { // the query has shown that the wait is over
				return core.Reply{}, ctx.Err()
			}
			return api.Do(ctx, n, core.Request{Group: core.DefaultGroup, Kind: kind, Data: data})
		}
		for ; ; seen.Add(1) {
			call := n.call(core.RequestCommand, "after", seen.Load()).Data
			if _, err := n.streams.Wait(ctx, api.Waiting{Call: call, Most: time.Hour, Do: do}); err != nil {
				return err
			}
		}
	},
}

// The rule: after 100 ms without a new entry, each client of Watch, Follow or Wait has learned of
// all entries, in whatever order other clients have come, read and left.
func TestEveryClientLearnsOfAnEntryInTime(t *testing.T) {
	for seed := range uint64(50) {
		withScript(t, ticker, scripting.NewestLanguage, func(n *node) {
			if err := checkDelays(n, rand.New(rand.NewPCG(seed, 0))); err != nil {
				n.t.Errorf("seed %d: %v", seed, err)
			}
		})
	}
}

// checkDelays makes bursts of ticks, arrivals and departures, and checks all clients after each.
func checkDelays(n *node, random *rand.Rand) error {
	type client struct {
		kind  int
		seen  atomic.Uint64
		leave context.CancelFunc
	}
	var running sync.WaitGroup
	defer running.Wait()
	all, stop := context.WithCancel(n.t.Context())
	defer stop()

	var clients []*client
	var ticks uint64
	for range 20 {
		for range 1 + random.IntN(6) {
			switch choice := random.IntN(5); {
			case choice < 2:
				n.do("tick")
				ticks++
			case choice < 4:
				ctx, leave := context.WithCancel(all)
				c := &client{kind: random.IntN(len(tickClients)), leave: leave}
				clients = append(clients, c)
				running.Go(func() {
					if err := tickClients[c.kind](ctx, n, &c.seen); !errors.Is(err, context.Canceled) {
						n.t.Errorf("client of kind %d ended with %v", c.kind, err)
					}
				})
			case len(clients) > 0:
				clients[0].leave()
				clients = clients[1:]
			}
			n.after(time.Duration(random.IntN(25)) * time.Millisecond)
		}
		n.after(100 * time.Millisecond)
		for _, c := range clients {
			if seen := c.seen.Load(); seen != ticks {
				return fmt.Errorf("client of kind %d has seen %d of %d ticks", c.kind, seen, ticks)
			}
		}
	}
	return nil
}
