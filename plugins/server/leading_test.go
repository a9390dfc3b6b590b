package server

import (
	"bytes"
	"context"
	"fmt"
	"log/slog"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/scripting"
)

// leaderCall is a call of Config.OnLeader, which returns when release is closed.
type leaderCall struct {
	ctx     context.Context
	machine string
	term    core.Term
	release chan struct{}
}

// recordCalls sets c.OnLeader, and returns its calls.
func recordCalls(c *Config) <-chan leaderCall {
	calls := make(chan leaderCall, 16)
	c.OnLeader = func(ctx context.Context, machine string, term core.Term) {
		call := leaderCall{ctx, machine, term, make(chan struct{})}
		calls <- call
		<-call.release
	}
	return calls
}

func receiveFrom[T any](t *testing.T, c <-chan T, what string) (v T) {
	t.Helper()
	select {
	case v = <-c:
	case <-time.After(patience):
		t.Fatalf("no %s", what)
	}
	return v
}

// startCalls returns calls for which every group is the machine "a", and their log.
func startCalls(t *testing.T, mayCall func() bool) (*leaderCalls, <-chan leaderCall, fmt.Stringer) {
	log := new(bytes.Buffer)
	c := Config{Log: slog.New(slog.NewTextHandler(log, nil))}
	calls := recordCalls(&c)
	l := newLeaderCalls(t.Context(), &c, func(core.GroupID) (string, bool) { return "a", true })
	l.mayCall = mayCall
	l.start()
	return l, calls, log
}

func wantNoCall(t *testing.T, calls <-chan leaderCall) {
	t.Helper()
	select {
	case c := <-calls:
		close(c.release)
		t.Errorf("got a call for term %d", c.term)
	case <-time.After(time.Minute):
	}
}

// TestLeaderCallsOfAMachineDoNotOverlap also when the machine has another group by then.
func TestLeaderCallsOfAMachineDoNotOverlap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		l, calls, log := startCalls(t, nil)
		l.changed(2, 1)
		first := <-calls
		l.changed(2, 3)
		if first.ctx.Err() == nil {
			t.Error("the context outlasts its term")
		}
		l.changed(2, 0)
		l.changed(5, 7)
		wantNoCall(t, calls)
		close(first.release)
		next := <-calls
		close(next.release)
		if next.term != 7 || next.ctx.Err() != nil || !strings.Contains(log.String(), "earlier call") {
			t.Errorf("got term %d, %v, and the log %q", next.term, next.ctx.Err(), log)
		}
		wantNoCall(t, calls)
	})
}

func TestLeaderCallsAreHeldBack(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var serves atomic.Bool
		l, calls, _ := startCalls(t, serves.Load)
		l.changed(1, 1)
		l.changed(1, 2)
		wantNoCall(t, calls)
		serves.Store(true)
		start := time.Now()
		call := <-calls
		close(call.release)
		if took := time.Since(start); call.term != 2 || took > time.Second {
			t.Errorf("got term %d after %v", call.term, took)
		}
	})
}

func TestStopWaitsForLeaderCallsWithinALimit(t *testing.T) {
	for _, takes := range []time.Duration{time.Second, time.Hour} {
		synctest.Test(t, func(t *testing.T) {
			l, calls, log := startCalls(t, nil)
			l.changed(1, 1)
			call := <-calls
			context.AfterFunc(call.ctx, func() { time.AfterFunc(takes, func() { close(call.release) }) })
			start := time.Now()
			l.stop()
			l.stop()
			took, warns := time.Since(start), strings.Contains(log.String(), "has not returned")
			if took != min(takes, leaderCallWait) || warns != (takes > leaderCallWait) {
				t.Errorf("a call of %v: stopped after %v, with the log %q", takes, took, log)
			}
			<-call.release
			l.changed(1, 2)
			wantNoCall(t, calls)
		})
	}
}

func TestOnLeaderFollowsEachMachine(t *testing.T) {
	c := alone(t, Config{})
	calls := recordCalls(&c)
	n := must(Start(t.Context(), c))
	defer n.Close()
	first := receiveFrom(t, calls, "call")
	g := n.Status().Groups[0]
	if first.machine != core.DefaultMachine || first.term != g.Term || g.AppliedIndex == 0 {
		t.Errorf("got %q in term %d, with the status %+v", first.machine, first.term, g)
	}
	must(n.Call(first.ctx, "put", "k", "v")) // while the call blocks

	createOn(t, n, "orders", scripting.Default())
	named := receiveFrom(t, calls, "call for a named machine")
	if named.machine != "orders" || named.ctx.Err() != nil {
		t.Errorf("got %q, %v", named.machine, named.ctx.Err())
	}
	must(n.Do(t.Context(), core.Request{Kind: core.RequestDirectory, Data: directory.Encode(
		directory.Request{Verb: directory.Drop, Name: "orders"})}))
	receiveFrom(t, named.ctx.Done(), "end after the drop")
	close(named.release)
	if first.ctx.Err() != nil {
		t.Error("the drop has ended the call for the default machine")
	}

	closed := make(chan error, 1)
	go func() { closed <- n.Close() }() // ends once the call is released
	receiveFrom(t, first.ctx.Done(), "end at shutdown")
	must(n.Call(t.Context(), "put", "k", "last")) // the node still serves the call
	close(first.release)
	if err := receiveFrom(t, closed, "return from Close"); err != nil {
		t.Error(err)
	}
}
