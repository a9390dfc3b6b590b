package tidelock_test

import (
	"context"
	"errors"
	"iter"
	"net"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

// stuck is a node that gives all requests one error: at once, or at their deadline if isLate is set.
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

func TestErrorMatchesTheContextThatCausedIt(t *testing.T) {
	for _, c := range []stuck{
		{core.ErrUnknownOutcome, true}, {core.ErrBusy, true}, {core.ErrBusy, false},
		{&core.NotLeaderError{}, false},
	} {
		for name, call := range map[string]func(context.Context) error{
			"Call":  func(ctx context.Context) error { return errorOf(tidelock.Call[int](ctx, c, "a")) },
			"Query": func(ctx context.Context) error { return errorOf(tidelock.Query[int](ctx, c, "a")) },
			"Wait": func(ctx context.Context) error {
				return errorOf(tidelock.Wait[int](ctx, c, time.Hour, "a"))
			},
			"Watch": func(ctx context.Context) error { return firstError(tidelock.Watch[int](ctx, c, "a")) },
			"WatchFrom": func(ctx context.Context) error {
				return firstError(tidelock.WatchFrom[int](ctx, c, "a", "1"))
			},
			"Follow": func(ctx context.Context) error {
				return firstError(tidelock.Follow[int](ctx, c, "a"))
			},
		} {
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
