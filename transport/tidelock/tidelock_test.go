package tidelock_test

import (
	"context"
	"errors"
	"iter"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/servertest"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/transport/tidelock"
)

const script = "testdata/test.lua"

// patient returns a context that is long enough for a busy machine.
func patient(t *testing.T) context.Context {
	ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
	t.Cleanup(cancel)
	return ctx
}

// eachConn runs a test with a client, and with a node.
func eachConn(t *testing.T, test func(*testing.T, context.Context, tidelock.Conn)) {
	t.Parallel()
	for _, name := range []string{"client", "node"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			c := servertest.Start(t, script)
			test(t, patient(t), map[string]tidelock.Conn{"client": c, "node": c.Node(2)}[name])
		})
	}
}

func call(t *testing.T, c tidelock.Conn, name string, args ...any) {
	t.Helper()
	if _, err := tidelock.Call[any](patient(t), c, name, args...); err != nil {
		t.Fatal(err)
	}
}

// catchUp waits until every node that may answer c has applied what was acknowledged.
func catchUp(t *testing.T, c tidelock.Conn) {
	t.Helper()
	nodes := []tidelock.Conn{c}
	if cluster, ok := c.(*servertest.Cluster); ok {
		nodes = []tidelock.Conn{cluster.Node(1), cluster.Node(2), cluster.Node(3)}
	}
	for _, n := range nodes {
		if _, err := tidelock.Query[any](patient(t), n, "get", "n"); err != nil {
			t.Fatal(err)
		}
	}
}

// pull returns a function that reads the next element, and fails at the end of the sequence.
func pull[T any](t *testing.T, s iter.Seq2[T, error]) func() (T, error) {
	next, stop := iter.Pull2(s)
	t.Cleanup(stop)
	return func() (T, error) {
		t.Helper()
		v, err, ok := next()
		if !ok {
			t.Fatal("the sequence has ended")
		}
		return v, err
	}
}

// last returns the last error of a sequence that ends by itself.
func last[T any](s iter.Seq2[T, error]) (err error) {
	for _, err = range s {
	}
	return err
}

func TestErrorsSayWhetherTheCommandWasCarriedOut(t *testing.T) {
	eachConn(t, func(t *testing.T, ctx context.Context, c tidelock.Conn) {
		_, err := tidelock.Call[int8](ctx, c, "add", "n", 300)
		if !errors.Is(err, tidelock.ErrResult) || !strings.Contains(err.Error(), "add was carried out") {
			t.Errorf("300 into int8: got %v", err)
		}
		_, err = tidelock.Call[any](ctx, c, "put", "n", struct{ ID uint64 }{1 << 60})
		if !errors.Is(err, tidelock.ErrArgument) || !strings.Contains(err.Error(), "2 of put: ID: ") {
			t.Errorf("2^60: got %v", err)
		}
		if n, err := tidelock.Query[int](ctx, c, "get", "n"); n != 300 || err != nil {
			t.Errorf("got %d, %v; want the effect of the first command alone", n, err)
		}
		_, err = tidelock.Call[any](ctx, c, "refuse", "sold_out")
		if f, _ := errors.AsType[*tidelock.Failure](err); f == nil || f.Message != "as asked" ||
			!errors.Is(err, &tidelock.Failure{Code: "sold_out"}) ||
			errors.Is(err, &tidelock.Failure{Code: "other"}) {
			t.Errorf("a failure: got %v", err)
		}
		if at, err := tidelock.Call[time.Time](ctx, c, "now"); time.Since(at).Abs() > time.Minute {
			t.Errorf("ctx.time(): got %v, %v", at, err)
		}
	})
}

func TestNodeTakesStructsAndWhatItTookBefore(t *testing.T) {
	t.Parallel()
	n, ctx := servertest.Start(t, script).Node(1), patient(t)
	for nulls, v := range []any{struct{ A int }{1}, map[string]any{"A": 1, "B": nil}} {
		got, err := n.Call(ctx, "put", "k", v)
		if m, _ := got.(map[string]any); len(m) != 1+nulls || m["A"] != int64(1) {
			t.Errorf("%v: got %v, %v", v, got, err)
		}
	}
	if _, err := n.Query(ctx, "get", int64(1<<60)); !errors.Is(err, value.ErrInvalid) {
		t.Errorf("got %v, want value.ErrInvalid", err)
	}
}

func TestWatchBeginsWhenItIsCalledAndNamesGaps(t *testing.T) {
	eachConn(t, func(t *testing.T, ctx context.Context, c tidelock.Conn) {
		call(t, c, "say", "a", 1)
		events := tidelock.Watch[int8](ctx, c, "a")
		call(t, c, "say", "b", 2)
		call(t, c, "say", "a", 300)
		call(t, c, "say", "a", 4)
		next := pull(t, events)
		bad, err := next()
		if !errors.Is(err, tidelock.ErrResult) {
			t.Fatalf("got %+v, %v; want ErrResult", bad, err)
		}
		for _, next := range []func() (tidelock.Event[int8], error){
			next, pull(t, tidelock.WatchFrom[int8](ctx, c, "", bad.Next)),
		} {
			if e, err := next(); e.Value != 4 || e.Topic != "a" || e.Index <= bad.Index || err != nil {
				t.Errorf("got %+v, %v; want 4", e, err)
			}
		}
		for range 5 {
			call(t, c, "say", "a", 5, 1000)
		}
		catchUp(t, c) // a node that is behind still has the events
		next = pull(t, tidelock.WatchFrom[int8](ctx, c, "a", bad.Next))
		if _, err := next(); !errors.Is(err, tidelock.ErrLost) {
			t.Errorf("got %v, want ErrLost", err)
		}
		if e, err := next(); e.Value != 5 || err != nil {
			t.Errorf("after the gap: got %+v, %v", e, err)
		}
		if err := last(tidelock.WatchFrom[int](ctx, c, "a", "x")); !errors.Is(err, tidelock.ErrArgument) {
			t.Errorf("got %v, want ErrArgument", err)
		}
	})
}

func TestFollowYieldsFailuresAndChanges(t *testing.T) {
	eachConn(t, func(t *testing.T, ctx context.Context, c tidelock.Conn) {
		ctx, cancel := context.WithCancel(ctx)
		next := pull(t, tidelock.Follow[int](ctx, c, "need", "n"))
		if _, err := next(); !errors.Is(err, &tidelock.Failure{Code: "missing"}) {
			t.Fatalf("got %v, want the failure", err)
		}
		for want := 1; want <= 2; want++ {
			call(t, c, "put", "other", want)
			call(t, c, "add", "n", 1)
			if n, err := next(); n != want || err != nil {
				t.Fatalf("got %d, %v; want %d", n, err, want)
			}
		}
		cancel()
		if _, err := next(); !errors.Is(err, context.Canceled) {
			t.Errorf("got %v, want the error of the context", err)
		}
	})
}

func TestStreamsOutliveLeadersAndTheMajority(t *testing.T) {
	t.Parallel()
	c, ctx := servertest.Start(t, script), patient(t)
	next := pull(t, tidelock.Watch[int](ctx, c, "a"))
	expect := func(want int) {
		t.Helper()
		call(t, c, "say", "a", want)
		e, err := next()
		for errors.Is(err, tidelock.ErrStalled) { // on a busy machine
			e, err = next()
		}
		if e.Value != want || err != nil {
			t.Fatalf("got %+v, %v; want %d", e, err, want)
		}
	}
	for i := range 3 {
		c.Restart(c.Leader())
		expect(i)
	}
	for id := range core.NodeID(3) {
		_ = c.Node(id + 1).Close() // Restart and the end of the test report the error
	}
	if _, err := next(); !errors.Is(err, tidelock.ErrStalled) {
		t.Fatalf("got %v, want ErrStalled", err)
	}
	c.Restart(1)
	c.Restart(2)
	expect(3)
	_ = c.Close() // the first call returns nil
	if _, err := next(); !errors.Is(err, core.ErrClosed) {
		t.Errorf("got %v, want core.ErrClosed", err)
	}
}

func TestDialLearnsTheOtherMembers(t *testing.T) {
	t.Parallel()
	cluster := servertest.Start(t, script)
	id := cluster.Leader()
	c, err := tidelock.Dial(patient(t), cluster.Node(id).Addr())
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	call(t, c, "add", "n", 1)
	_ = cluster.Node(id).Close() // the end of the test reports the error
	call(t, c, "add", "n", 1)
}

func TestDialFailsWithoutANode(t *testing.T) {
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer silent.Close()
	ctx, cancel := context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	_, err = tidelock.Dial(ctx, "1="+silent.Addr().String())
	if !errors.Is(err, tidelock.ErrUnavailable) {
		t.Errorf("got %v, want ErrUnavailable", err)
	}
	ctx, cancel = context.WithTimeout(t.Context(), 50*time.Millisecond)
	defer cancel()
	config := tidelock.Config{Endpoints: []string{silent.Addr().String()}, DialTimeout: time.Hour}
	if _, err = tidelock.DialConfig(ctx, config); !errors.Is(err, tidelock.ErrUnavailable) {
		t.Errorf("with a handshake that outlasts the context: got %v", err)
	}
	for _, endpoints := range []string{"", "a", "a:", "a:1,", "http://a:1"} {
		_, err := tidelock.Dial(ctx, endpoints)
		if err == nil || !strings.Contains(err.Error(), "HOST:") {
			t.Errorf("%q: got %v", endpoints, err)
		}
	}
}

func TestCanceledCallDoesNotBlameTheCluster(t *testing.T) {
	eachConn(t, func(t *testing.T, ctx context.Context, c tidelock.Conn) {
		ctx, cancel := context.WithCancel(ctx)
		cancel()
		_, err := tidelock.Call[any](ctx, c, "add", "n", 1)
		if !errors.Is(err, context.Canceled) || errors.Is(err, tidelock.ErrUnavailable) {
			t.Errorf("got %v, want only context.Canceled", err)
		}
	})
}

func TestPositionOfAnotherHistoryIsNamed(t *testing.T) {
	eachConn(t, func(t *testing.T, ctx context.Context, c tidelock.Conn) {
		call(t, c, "say", "a", 1)
		_, err := pull(t, tidelock.WatchFrom[int](ctx, c, "a", "2.1.0123456789abcdef"))()
		if !errors.Is(err, tidelock.ErrLost) || !strings.Contains(err.Error(), "another machine") {
			t.Errorf("got %v, want an ErrLost that names the cause", err)
		}
		if e, err := pull(t, tidelock.WatchFrom[int](ctx, c, "a", "1"))(); e.Value != 1 || err != nil {
			t.Errorf("from position 1: got %+v, %v", e, err)
		}
	})
}
