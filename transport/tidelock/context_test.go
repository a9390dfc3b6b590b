package tidelock_test

import (
	"context"
	"errors"
	"iter"
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// stuck is a node that gives all requests one error: at once, or with isLate at their deadline.
type stuck struct {
	err    error
	isLate bool
}

func (stuck) Status() core.NodeStatus { return core.NodeStatus{} }

func (s stuck) Submit(requests []core.Request) {
	for _, r := range requests {
		reply := func() { r.Caller.Replied(r.Token, core.Reply{Err: s.err}) }
		if !s.isLate {
			reply()
		} else if r.Deadline != 0 {
			time.AfterFunc(time.Until(time.Unix(0, r.Deadline)), reply)
		}
	}
}

func (s stuck) Do(ctx context.Context, r core.Request) (core.Reply, error) {
	return new(api.Sender).Do(ctx, s, r, api.Retry{NoLeader: true, Busy: true})
}

// lagging is a context whose timer fires after all others.
type lagging struct {
	context.Context
	end time.Time
}

func (l lagging) Deadline() (time.Time, bool) { return l.end, true }

// eachEnd checks that call returns the error of a context that ends in each way.
func eachEnd(t *testing.T, name string, call func(context.Context) error) {
	check := func(ctx context.Context, want error) {
		if err := call(ctx); !errors.Is(err, want) {
			t.Errorf("%s: got %v, want %v", name, err, want)
		}
	}
	ctx, cancel := context.WithTimeout(t.Context(), time.Second+time.Millisecond)
	defer cancel()
	check(lagging{ctx, time.Now().Add(time.Second)}, context.DeadlineExceeded)
	ctx, cancel = context.WithCancel(t.Context())
	time.AfterFunc(time.Second, cancel)
	check(ctx, context.Canceled)
}

func errorOf[T any](_ T, err error) error { return err }

func firstError[T any](s iter.Seq2[T, error]) (err error) {
	for _, err = range s {
		break
	}
	return err
}

// entryPoints returns the calls that take a context. pick selects an error of a stream.
func entryPoints(
	c tidelock.Conn, pick func(iter.Seq2[tidelock.Event[int], error]) error,
) map[string]func(context.Context) error {
	return map[string]func(context.Context) error{
		"Call":  func(ctx context.Context) error { return errorOf(tidelock.Call[int](ctx, c, "a")) },
		"Query": func(ctx context.Context) error { return errorOf(tidelock.Query[int](ctx, c, "a")) },
		"Wait": func(ctx context.Context) error {
			return errorOf(tidelock.Wait[int](ctx, c, time.Hour, "a"))
		},
		"Watch": func(ctx context.Context) error { return pick(tidelock.Watch[int](ctx, c, "a")) },
		"WatchFrom": func(ctx context.Context) error {
			return pick(tidelock.WatchFrom[int](ctx, c, "a", "1"))
		},
		"Follow": func(ctx context.Context) error {
			return pick(tidelock.Follow[tidelock.Event[int]](ctx, c, "a"))
		},
	}
}

func TestErrorMatchesTheContextThatCausedIt(t *testing.T) {
	for _, c := range []stuck{
		{core.ErrUnknownOutcome, true}, {core.ErrBusy, true}, {core.ErrBusy, false},
		{&core.NotLeaderError{}, false},
	} {
		for name, call := range entryPoints(c, firstError) {
			synctest.Test(t, func(t *testing.T) { eachEnd(t, name+" after "+c.err.Error(), call) })
		}
	}
}

func TestErrorOfDialMatchesItsContext(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		config := tidelock.Config{Endpoints: []string{"a:1"}}
		config.Dial = func(context.Context, string) (net.Conn, error) { return nil, net.ErrClosed }
		eachEnd(t, "Dial", func(ctx context.Context) error {
			return errorOf(tidelock.DialConfig(ctx, config))
		})
	})
}

func lastError[T any](s iter.Seq2[T, error]) (err error) {
	for _, err = range s {
	}
	return err
}

func TestErrorOfAClientWithoutNodesMatchesItsContext(t *testing.T) {
	t.Parallel()
	c := servertest.Start(t, script)
	for id := range core.NodeID(3) {
		_ = c.Node(id + 1).Close()
	}
	var calls sync.WaitGroup
	for name, call := range entryPoints(c, lastError) {
		calls.Go(func() {
			ctx, cancel := context.WithTimeout(t.Context(), 300*time.Millisecond)
			defer cancel()
			if err := call(ctx); !errors.Is(err, context.DeadlineExceeded) {
				t.Errorf("%s: got %v, want DeadlineExceeded", name, err)
			}
			ctx, cancel = context.WithTimeout(t.Context(), time.Hour)
			time.AfterFunc(100*time.Millisecond, cancel)
			if err := call(ctx); !errors.Is(err, context.Canceled) {
				t.Errorf("%s: got %v, want Canceled", name, err)
			}
		})
	}
	calls.Wait()
}
