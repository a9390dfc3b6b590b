package api_test

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// counted is a service that counts its queries. With lacksNews it is a node of release 0.9.
type counted struct {
	core.Service
	queries   atomic.Int64
	lacksNews atomic.Bool
}

func (c *counted) Submit(requests []core.Request) {
	requests = slices.Clone(requests)
	for i := range requests {
		c.queries.Add(1)
		for _, name := range []string{reserved.Mark, reserved.News} {
			if c.lacksNews.Load() {
				requests[i].Data = bytes.Replace(requests[i].Data, []byte(name), []byte("@none"), 1)
			}
		}
	}
	c.Service.Submit(requests)
}

// withServer is withNode with the streams of a server.
func withServer(t *testing.T, test func(n *node, c *counted)) {
	withScript(t, emitter, scripting.NewestLanguage, func(n *node) {
		c := &counted{Service: n}
		n.streams.Close()
		n.streams = api.NewGuardedStreams(c, nil)
		test(n, c)
	})
}

func TestWriteCostsOneQueryBesideWatchersOfOtherTopics(t *testing.T) {
	withServer(t, func(n *node, c *counted) {
		for i := range 300 {
			n.watch(api.Topic{Name: fmt.Sprint("other", i), Keys: i%2 == 0})
		}
		n.watch(api.Topic{Name: "mine"})
		n.do("put", "first", 1)
		n.after(time.Second)
		for _, write := range []struct {
			call           []any
			queries, lines int
		}{
			{[]any{"put", "key", 1}, 1, 0},
			{[]any{"emit", "unwatched", 5}, 1, 0},
			{[]any{"emit", "other2", 1}, 1, 0}, // that is a prefix of keys
			{[]any{"emit", "mine", 3}, 2, 3},
			{[]any{"put", "other200", 1}, 4, 3}, // other2 and other20 too
		} {
			c.queries.Store(0)
			n.do(write.call[0].(string), write.call[1:]...)
			lines := n.after(time.Second)
			if got := c.queries.Load(); got != int64(write.queries) || len(lines) != write.lines {
				n.t.Errorf("%v: got %d queries and %q, want %d and %d lines", write.call, got, lines,
					write.queries, write.lines)
			}
		}
	})
}

func TestOnlyWatchersWithEqualCredentialsShareAPage(t *testing.T) {
	withServer(t, func(n *node, c *counted) {
		a := &audience{node: n}
		ctx, stop := context.WithCancel(n.t.Context())
		defer a.running.Wait()
		defer stop()
		for i := range 30 {
			from := &core.Credentials{Token: fmt.Sprint("user", i%3), Address: fmt.Sprint("host:", i)}
			a.add(core.WithCredentials(ctx, from), &listener{topic: api.Topic{Name: "a"}})
		}
		c.queries.Store(0)
		a.write("a", 2)
		n.after(time.Second)
		if got := c.queries.Load(); got != 4 {
			n.t.Errorf("got %d queries, want one that waits, and one for each user", got)
		}
		for _, l := range a.watchers {
			if !slices.Equal(l.got, l.want) {
				n.t.Errorf("got %v, want %v", l.got, l.want)
			}
		}
	})
}

func TestEventsInARowPassWithoutAPause(t *testing.T) {
	withServer(t, func(n *node, _ *counted) {
		n.watch(api.Topic{Name: "a"})
		for i := range 1000 {
			n.after(time.Millisecond)
			n.do("emit", "a", 1)
			if got := n.after(0); len(got) != 1 {
				n.t.Fatalf("event %d: got %q at once", i, got)
			}
		}
	})
}

func TestBusyLogCostsABoundedNumberOfRounds(t *testing.T) {
	for name, c := range map[string]struct {
		streams func(core.Service) *api.Streams
		most    int64
	}{
		"client": {api.NewStreams, 60},
		"server": {func(s core.Service) *api.Streams { return api.NewGuardedStreams(s, nil) }, 2250},
	} {
		withServer(t, func(n *node, service *counted) {
			n.streams.Close()
			n.streams = c.streams(service)
			n.watch(api.Topic{Name: "none"})
			service.queries.Store(0)
			for range 5000 {
				n.do("put", "key", 1)
				n.after(200 * time.Microsecond)
			}
			if got := service.queries.Load(); got > c.most {
				n.t.Errorf("%s: got %d queries in a second, want at most %d", name, got, c.most)
			}
		})
	}
}

// audience is a set of watchers, and a model of what each has to get.
type audience struct {
	*node
	running  sync.WaitGroup
	watchers []*listener
}

type listener struct {
	topic     api.Topic
	leave     context.CancelFunc
	pause     time.Duration // after each event
	got, want []api.Place
}

func (a *audience) add(ctx context.Context, l *listener) {
	ctx, l.leave = context.WithCancel(ctx)
	a.watchers = append(a.watchers, l)
	a.running.Go(func() {
		err := a.streams.Watch(ctx, l.topic, func(e api.Event) error {
			if e.Kind != api.Alive { // a loss is in no model
				l.got = append(l.got, e.Next)
				<-time.After(l.pause)
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			a.t.Errorf("%+v ended with %v", l.topic, err)
		}
	})
	synctest.Wait()
}

// write emits count events of a topic or, if count is zero, writes a key.
func (a *audience) write(name string, count int) {
	if count == 0 {
		a.do("put", name, int(a.Status().Groups[0].AppliedIndex))
	} else {
		a.do("emit", name, count)
	}
	index := a.Status().Groups[0].AppliedIndex
	for _, l := range a.watchers {
		isPrefix := l.topic.Keys && count == 0 && strings.HasPrefix(name, l.topic.Name)
		isTopic := !l.topic.Keys && count > 0 && (l.topic.Name == "" || l.topic.Name == name)
		for number := 1; number <= max(count, 1) && (isPrefix || isTopic); number++ {
			l.want = append(l.want, api.Place{Index: index, Number: uint32(number)})
		}
	}
}

// The rule: each watcher gets exactly its events, in order and before its next Alive, while others
// come and go, marks lose their epoch, and the node does not know them.
func TestEachWatcherGetsExactlyItsEvents(t *testing.T) {
	names := []string{"", "a", "ab", "abc", "b", strings.Repeat("a", 253), strings.Repeat("a", 254)}
	for seed := range uint64(100) {
		withServer(t, func(n *node, c *counted) {
			random, a, version := rand.New(rand.NewPCG(seed, 0)), &audience{node: n}, 1
			ctx, stop := context.WithCancel(n.t.Context())
			defer a.running.Wait()
			defer stop()
			name := func() string { return names[random.IntN(len(names))] }
			for range 10 {
				for range random.IntN(20) {
					switch choice := random.IntN(20); {
					case choice < 12:
						a.write(cmp.Or(name(), "c"), random.IntN(3))
					case choice < 16:
						a.add(ctx, &listener{
							topic: api.Topic{Name: name(), Keys: random.IntN(2) == 0},
							pause: time.Duration(random.IntN(3)) * time.Millisecond,
						})
					case choice < 18 && len(a.watchers) > 0:
						a.watchers[0].leave()
						a.watchers = a.watchers[1:]
					case choice == 18:
						version++
						n.pushEmitter(version)
					default:
						c.lacksNews.Store(!c.lacksNews.Load())
					}
					n.after(time.Duration(random.IntN(3)) * 300 * time.Microsecond)
				}
				n.after(300 * time.Millisecond)
				for _, l := range a.watchers {
					if !slices.Equal(l.got, l.want) {
						n.t.Fatalf("seed %d, %+v: got %v, want %v", seed, l.topic, l.got, l.want)
					}
				}
			}
		})
	}
}

// pushEmitter replaces the version of emitter before this one.
func (n *node) pushEmitter(version int) {
	text := func(version int) []byte {
		return []byte(strings.Replace(emitter, "version = 1", fmt.Sprint("version = ", version), 1))
	}
	src := scripting.Source{Name: "e.lua", Text: text(version)}
	data, err := scripting.EncodePushIn(src, sha256.Sum256(text(version-1)), scripting.NewestLanguage)
	if err == nil {
		_, err = api.Do(n.t.Context(), n, core.Request{Kind: core.RequestCommand, Data: data})
	}
	if err != nil {
		n.t.Fatal(err)
	}
}

func TestQuietWatcherLosesNothingWhenOtherEventsAreDropped(t *testing.T) {
	withServer(t, func(n *node, _ *counted) {
		n.watch(api.Topic{Name: "rare"})
		n.expect("alive 1.0")
		for range 150 {
			n.do("emit", "often", 1000)
			n.after(time.Millisecond)
		}
		n.do("emit", "rare", 1)
		n.expect(`{"index":151,"number":0,"topic":"rare","value":1} 151.1`)
	})
}
