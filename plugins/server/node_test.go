package server

import (
	"bytes"
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// startForTest starts a node on free ports.
func startForTest(t *testing.T) *Node {
	t.Helper()
	n, err := Start(t.Context(), Config{
		ID: 1, Dir: filepath.Join(t.TempDir(), "d"), Listen: "127.0.0.1:0", APIListen: "127.0.0.1:0",
		Tick: time.Millisecond, Heartbeat: 5 * time.Millisecond, Election: 20 * time.Millisecond,
	})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = n.Close() }) // again, after a test that closes it
	return n
}

// TestNodeAnswersItsProgram calls the machine, reads the log, and makes a backup.
func TestNodeAnswersItsProgram(t *testing.T) {
	n := startForTest(t)
	if got, err := n.Call(t.Context(), "incr", "n", 3); got != int64(3) || err != nil {
		t.Errorf("call: got %v, %v", got, err)
	}
	if got, err := n.Query(t.Context(), "get", "n"); got != int64(3) || err != nil {
		t.Errorf("query: got %v, %v", got, err)
	}
	var failure *core.Failure
	if _, err := n.Call(t.Context(), "incr"); !errors.As(err, &failure) {
		t.Errorf("invalid call: got %v, want a failure of the machine", err)
	}
	if s := n.Status(); s.Node != 1 || s.Groups[0].Role != "leader" {
		t.Errorf("got %+v", s)
	}
	page, err := n.Log(t.Context(), 0, 0)
	if err != nil || len(page.Entries) > 0 || page.State.Last.Index == 0 {
		t.Fatalf("log: got %+v, %v", page, err)
	}
	last := page.State.Last.Index
	if page, err = n.Log(t.Context(), last, last+1); err != nil || len(page.Entries) != 1 {
		t.Errorf("entry %d: got %+v, %v", last, page, err)
	}
	path := filepath.Join(t.TempDir(), "file.snap")
	var content bytes.Buffer
	if err := n.Backup(t.Context(), &content); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(path, content.Bytes(), 0o600); err != nil {
		t.Fatal(err)
	}
	if meta, err := backup.Verify(path); err != nil || meta.Node != 1 || meta.Snapshot.Index < last-1 {
		t.Errorf("backup: got %+v, %v", meta, err)
	}
}

// TestClosedNodeAnswersNothing, and can be closed again.
func TestClosedNodeAnswersNothing(t *testing.T) {
	n := startForTest(t)
	select {
	case <-n.Done():
		t.Error("the node has stopped by itself")
	default:
	}
	if err := errors.Join(n.Close(), n.Close()); err != nil {
		t.Error(err)
	}
	<-n.Done()
	if _, err := n.Call(t.Context(), "put", "x", "1"); !errors.Is(err, core.ErrClosed) {
		t.Errorf("got %v, want ErrClosed", err)
	}
}

// refuser is a service that refuses all requests with the same error.
type refuser struct {
	core.Service
	err error
}

func (s refuser) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Err: s.err})
	}
}

// TestDoRepeatsOnlyRefusedRequests until its context ends.
func TestDoRepeatsOnlyRefusedRequests(t *testing.T) {
	for _, c := range []struct {
		err     error
		local   bool
		repeats bool
	}{
		{core.ErrBusy, false, true}, {core.ErrBusy, true, true}, {&core.NotLeaderError{}, false, true},
		{&core.NotLeaderError{}, true, false}, {core.ErrUnknownOutcome, false, false},
		{core.ErrTooLarge, false, false},
	} {
		synctest.Test(t, func(t *testing.T) {
			ctx, cancel := context.WithTimeout(t.Context(), 2*minPause)
			defer cancel()
			n := &Node{service: refuser{err: c.err}}
			_, err := n.Do(ctx, core.Request{Kind: core.RequestCommand, Local: c.local})
			if !errors.Is(err, c.err) || errors.Is(err, context.DeadlineExceeded) != c.repeats {
				t.Errorf("%v, local %v: got %v", c.err, c.local, err)
			}
		})
	}
}

// serviceFunc is a service that calls itself for each request.
type serviceFunc func(core.Request)

func (serviceFunc) Status() core.NodeStatus { return core.NodeStatus{} }

func (f serviceFunc) Submit(requests []core.Request) {
	for _, r := range requests {
		f(r)
	}
}

func TestDoSubmitsNothingAfterItsContextHasEnded(t *testing.T) {
	// The limits are before the first attempt, and at the end of the first pause.
	for want, limit := range []time.Duration{0, minPause} {
		for range 50 { // select chooses at random
			synctest.Test(t, func(t *testing.T) {
				ctx, cancel := context.WithTimeout(t.Context(), limit)
				defer cancel()
				got := 0
				n := &Node{service: serviceFunc(func(r core.Request) {
					got++
					r.Caller.Replied(r.Token, core.Reply{Err: core.ErrBusy})
				})}
				_, err := n.Do(ctx, core.Request{Kind: core.RequestCommand})
				if got != want || !errors.Is(err, context.DeadlineExceeded) ||
					errors.Is(err, core.ErrBusy) != (want > 0) {
					t.Fatalf("within %v: got %d attempts and %v, want %d", limit, got, err, want)
				}
			})
		}
	}
}

func TestDoPrefersAReplyToTheEndOfItsContext(t *testing.T) {
	for range 50 { // select chooses at random
		ctx, cancel := context.WithCancel(t.Context())
		n := &Node{service: serviceFunc(func(r core.Request) {
			r.Caller.Replied(r.Token, core.Reply{Index: 7})
			cancel()
		})}
		if reply, err := n.Do(ctx, core.Request{Kind: core.RequestCommand}); reply.Index != 7 {
			t.Fatalf("got %+v, %v, want the reply", reply, err)
		}
	}
}
