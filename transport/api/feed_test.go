package api_test

import (
	"bytes"
	"context"
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value/jsonvalue"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// filtered is a service that lets a function refuse each request.
type filtered struct {
	core.Service
	refuse func(core.Request) *core.Failure
}

func (f filtered) Submit(requests []core.Request) {
	for i, r := range requests {
		if failure := f.refuse(r); failure != nil {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: failure}})
		} else {
			f.Service.Submit(requests[i : i+1])
		}
	}
}

// follow follows the key k until ctx ends.
func (n *node) follow(ctx context.Context) { n.followKey(ctx, "k") }

func (n *node) followKey(ctx context.Context, key string) {
	get := n.call(core.RequestQuery, "get", key)
	go func() {
		err := n.streams.Follow(ctx, get, api.Version{}, func(a api.Answer) error {
			text, _ := jsonvalue.Append(nil, a.Value)
			n.lines <- string(text)
			return nil
		})
		if core.IsDenied(err) {
			n.lines <- "denied"
		}
	}()
}

func TestEqualQueriesRunOnceWhileTheyAreFollowed(t *testing.T) {
	withNode(t, func(n *node) {
		var runs atomic.Int64
		n.streams = api.NewStreams(filtered{n, func(r core.Request) *core.Failure {
			if bytes.Contains(r.Data, []byte("get")) {
				runs.Add(1)
			}
			return nil
		}})
		n.do("put", "k", 1)
		ctx, cancel := context.WithCancel(context.Background())
		for range 50 {
			n.follow(ctx)
		}
		n.expect(slices.Repeat([]string{"1"}, 50)...)
		runs.Store(0)
		n.do("put", "k", 2)
		n.expect(slices.Repeat([]string{"2"}, 50)...)
		cancel()
		n.after(time.Second)
		n.do("put", "k", 3)
		n.expect()
		if runs.Load() != 1 {
			t.Errorf("the query ran %d times, want once", runs.Load())
		}
	})
}

func TestQueriesAreFollowedOnMachinesWithoutTags(t *testing.T) {
	withNode(t, func(n *node) {
		n.streams = api.NewStreams(filtered{n, func(r core.Request) *core.Failure {
			if bytes.Contains(r.Data, []byte("@follow")) {
				return &core.Failure{Code: "unknown_query"}
			}
			return nil
		}})
		n.do("put", "k", 1)
		n.follow(context.Background())
		n.expect("1")
		n.do("put", "k", 2)
		n.expect("2")
	})
}

func TestUsersShareNoAnswers(t *testing.T) {
	withNode(t, func(n *node) {
		var isRevoked atomic.Bool
		n.streams = api.NewStreams(filtered{n, func(r core.Request) *core.Failure {
			if isRevoked.Load() && r.Credentials.Key().Token != "kept" {
				return &core.Failure{Code: core.CodeUnauthenticated}
			}
			return nil
		}})
		n.do("put", "k", 1)
		for _, token := range []string{"kept", "revoked"} {
			n.follow(core.WithCredentials(context.Background(), &core.Credentials{Token: token}))
			n.expect("1")
		}
		isRevoked.Store(true)
		n.do("put", "k", 2)
		got := n.after(time.Second)
		slices.Sort(got)
		if !slices.Equal(got, []string{"2", "denied"}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestWriteRunsOnlyTheQueriesThatHaveReadItsRow(t *testing.T) {
	withNode(t, func(n *node) {
		const users = 1000
		var requests atomic.Int64
		n.streams = api.NewStreams(filtered{n, func(core.Request) *core.Failure {
			requests.Add(1)
			return nil
		}})
		for i := range users {
			n.do("put", fmt.Sprint(i), 0)
			n.followKey(context.Background(), fmt.Sprint(i))
		}
		n.after(time.Second)
		requests.Store(0)
		n.do("put", "7", 1)
		n.expect("1")
		if requests.Load() > 10 {
			t.Errorf("a write has caused %d requests", requests.Load())
		}
	})
}

func TestNewClientFollowsAStateThatReturnsToTheTagOfItsFeed(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("put", "k", 0)
		n.follow(context.Background())
		n.expect("0")
		n.do("put", "k", 1)
		n.after(time.Second)
		n.do("put", "other", 1) // the feeds rest after this
		synctest.Wait()
		n.do("put", "k", 2)
		n.follow(context.Background())
		synctest.Wait()
		n.do("put", "k", 1)
		if got := n.after(time.Second); !slices.Equal(got, []string{"2", "1"}) {
			t.Errorf("got %q", got)
		}
	})
}

func TestStreamsOutlastABusyNode(t *testing.T) {
	withNode(t, func(n *node) {
		n.do("put", "k", 1)
		n.follow(context.Background())
		n.watch(api.Topic{})
		n.after(time.Second)
		n.Fail(core.ErrBusy)
		n.after(4 * api.AliveTime)
		n.Fail(nil)
		n.do("put", "k", 2)
		n.do("emit", "a", 1)
		got := n.after(time.Second)
		if event := `{"index":3,"number":0,"topic":"a","value":1} 3.1`; !slices.Contains(got, "2") ||
			!slices.Contains(got, event) {
			t.Errorf("got %q", got)
		}
	})
}
