package api_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/apitest"
)

const emitter = `local kv = state.map("kv") return { name = "emitter", version = 1, commands = {
	emit = function(topic, n) for i = 1, n do emit(topic, i) end end,
	put = function(k, v) kv:set(k, v) end },
	queries = { get = function(k) return kv:get(k) or fail("none", "no such key") end } }`

// node is a service over the emitter, its streams, and what they have yielded.
type node struct {
	*apitest.Node
	t       *testing.T
	streams *api.Streams
	lines   chan string
}

// withNode runs a test in a bubble, where time passes when all goroutines wait.
func withNode(t *testing.T, test func(n *node)) { withScript(t, emitter, 0, test) }

// withScript is withNode for another script. Language 0 is the default.
func withScript(t *testing.T, script string, language uint32, test func(n *node)) {
	synctest.Test(t, func(t *testing.T) {
		m, err := scripting.New(scripting.Source{Name: "e.lua", Text: []byte(script)},
			scripting.Config{Readers: 1, Language: language})
		if err != nil {
			t.Fatal(err)
		}
		n := &node{Node: apitest.NewNode(m), t: t, lines: make(chan string, 10_000)}
		n.streams = api.NewStreams(n)
		defer func() {
			n.streams.Close()
			if err := m.Close(); err != nil {
				t.Error(err)
			}
		}()
		test(n)
	})
}

func (n *node) call(kind core.RequestKind, name string, args ...any) core.Request {
	data, err := scripting.EncodeCall(name, args...)
	if err != nil {
		n.t.Fatal(err)
	}
	return core.Request{Group: core.DefaultGroup, Kind: kind, Data: data}
}

func (n *node) do(name string, args ...any) {
	n.t.Helper()
	_, err := api.Do(n.t.Context(), n, n.call(core.RequestCommand, name, args...))
	if err != nil {
		n.t.Fatal(err)
	}
}

// watch watches a topic until the streams end.
func (n *node) watch(topic api.Topic) {
	go func() {
		err := n.streams.Watch(context.Background(), topic, func(e api.Event) error {
			switch e.Kind {
			case api.Alive:
				n.lines <- "alive " + e.Next.String()
			case api.Lost:
				n.lines <- fmt.Sprintf("lost %d to %d, %v", e.First, e.Last, e.Next)
			default:
				text, err := jsonvalue.Append(nil, e.Value)
				if err != nil {
					return err
				}
				n.lines <- fmt.Sprintf("%s %v", text, e.Next)
			}
			return nil
		})
		if !errors.Is(err, context.Canceled) {
			n.t.Errorf("watch ended with %v", err)
		}
	}()
	synctest.Wait()
}

// after returns what was yielded, once this time has passed and everybody waits.
func (n *node) after(d time.Duration) (got []string) {
	<-time.After(d)
	synctest.Wait()
	for len(n.lines) > 0 {
		got = append(got, <-n.lines)
	}
	return got
}

func (n *node) expect(want ...string) {
	n.t.Helper()
	if got := n.after(100 * time.Millisecond); !slices.Equal(got, want) {
		n.t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
}

func TestWatchBeginsWithWhatIsNew(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("emit", "old", 1)
		n.watch(api.Topic{})
		n.expect("alive 2.0")
		n.do("emit", "new", 2)
		n.expect(`{"index":2,"number":0,"topic":"new","value":1} 2.1`,
			`{"index":2,"number":1,"topic":"new","value":2} 2.2`)
	})
}

func TestWatchGoesOnWhereAnotherStopped(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("emit", "a", 2)
		n.do("emit", "b", 1)
		n.do("emit", "a", 1)
		n.watch(api.Topic{Name: "a", From: api.Place{Index: 1, Number: 1}})
		n.expect(`{"index":1,"number":1,"topic":"a","value":2} 1.2`,
			`{"index":3,"number":0,"topic":"a","value":1} 3.1`, "alive 4.0")
	})
}

// TestIdleWatcherKeepsItsPlace has entries without events of the topic go by.
func TestIdleWatcherKeepsItsPlace(t *testing.T) {
	withNode(t, func(n *node) {
		n.watch(api.Topic{Name: "rare"})
		for range 5 {
			n.do("emit", "often", 1)
		}
		n.expect("alive 1.0")
		if got := n.after(api.AliveTime); !slices.Equal(got, []string{"alive 6.0"}) {
			t.Errorf("got %s", got)
		}
	})
}

func TestWhatWasDroppedIsToldLost(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("emit", "a", 1)
		n.watch(api.Topic{Name: "none"})
		n.expect("alive 2.0")
		for range 70 {
			n.do("emit", "a", 1000)
			for _, line := range n.after(time.Second) { // so that the watcher keeps up
				if !strings.HasPrefix(line, "alive") {
					t.Fatalf("got %s, want no loss", line)
				}
			}
		}
		n.watch(api.Topic{Name: "none", From: api.Place{Index: 1}})
		got := n.after(time.Second)
		if len(got) != 2 || !strings.HasPrefix(got[0], "lost 1 to ") {
			t.Errorf("got\n%s", strings.Join(got, "\n"))
		}
	})
}

func TestAllStreamsWaitByOneQuery(t *testing.T) {
	withNode(t, func(n *node) {
		for range 50 {
			n.watch(api.Topic{})
		}
		n.after(time.Second)
		if got := n.Waiting(); got != 1 {
			t.Errorf("%d queries wait, want 1", got)
		}
		n.do("emit", "a", 1)
		if got := len(n.after(time.Second)); got != 50 {
			t.Errorf("%d of 50 watchers heard of an event", got)
		}
	})
}

func TestChangesOfKeysAreWatched(t *testing.T) {
	withNode(t, func(n *node) {
		n.watch(api.Topic{Name: "user:", Keys: true})
		n.expect("alive 1.0")
		n.do("put", "user:1", "x")
		n.do("put", "other", "x")
		n.do("put", "user:1", nil)
		n.expect(`{"collection":"kv","index":1,"key":"user:1","number":0,"op":"put","value":"x"} 1.1`,
			`{"collection":"kv","index":3,"key":"user:1","number":0,"op":"del"} 3.1`)
	})
}

func TestStreamsOutliveAnElection(t *testing.T) {
	withNode(t, func(n *node) {
		n.watch(api.Topic{})
		n.expect("alive 1.0")
		n.after(api.AliveTime - time.Second)
		n.Fail(&core.NotLeaderError{})
		n.after(4 * time.Second)
		n.Fail(nil)
		n.do("emit", "a", 1)
		want := `{"index":1,"number":0,"topic":"a","value":1} 1.1`
		if got := n.after(time.Second); !slices.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	})
}

func TestFollowYieldsAnswersThatDiffer(t *testing.T) {
	withNode(t, func(n *node) {
		get := n.call(core.RequestQuery, "get", "k")
		get.Level = core.Linearizable
		var seen api.Version
		follow := func() {
			err := n.streams.Follow(context.Background(), get, seen, func(a api.Answer) error {
				seen = a.Version
				switch text, _ := jsonvalue.Append(nil, a.Value); {
				case a.Failure != nil:
					n.lines <- a.Failure.Code
				case a.Value == nil:
					n.lines <- "alive"
				default:
					n.lines <- string(text)
				}
				return nil
			})
			if !errors.Is(err, context.Canceled) {
				t.Errorf("follow ended with %v", err)
			}
		}
		go follow()
		n.expect("none")
		n.do("put", "k", 1)
		n.expect("1")
		n.do("put", "other", 1)
		n.do("put", "k", 1)
		n.expect()
		n.streams.Close()
		synctest.Wait()
		n.streams = api.NewStreams(n)
		go follow() // as a client that connects again
		n.expect("alive")
		n.do("put", "k", 2)
		n.expect("2")
		if got := n.after(api.AliveTime); !slices.Equal(got, []string{"alive"}) {
			t.Errorf("got %s", got)
		}
	})
}
