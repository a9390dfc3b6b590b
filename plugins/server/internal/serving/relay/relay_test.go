package relay

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"reflect"
	"slices"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

var (
	command = core.Request{Kind: core.RequestStamped, Data: []byte("set")}
	query   = core.Request{Kind: core.RequestQuery, Level: core.Linearizable}
	stale   = core.Request{Kind: core.RequestQuery, Level: core.Stale}
	piece   = core.Request{Kind: core.RequestBackup}
)

func ignore(core.NodeID, core.Request) {}

func TestRequestArrivesWithAllItsFields(t *testing.T) {
	inWorld(t, func(w *world) {
		want := core.Request{
			Group: orders, Kind: core.RequestQuery, Level: core.Bounded, AtLeast: 5, MaxStale: 6,
			Data: []byte("get"), User: "ann", Claims: `{"a":1}`, Checked: 7,
			Trace:    &core.Trace{High: 1, Low: 2, Span: 3, Sampled: true},
			Deadline: time.Now().Add(time.Minute).UnixNano(),
		}
		w.wantFrom(1, want)
		got := w.arrivals()[0].Request
		if late := time.Duration(got.Deadline - want.Deadline); late < 0 || late > time.Second {
			t.Errorf("the deadline is %v later", late)
		}
		got.Token, got.Caller, got.Deadline = 0, nil, want.Deadline
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
	})
}

func TestCommandsArriveOnceAndInOrderOverBadNetwork(t *testing.T) {
	inWorld(t, func(w *world) {
		w.wantFrom(1, query)
		w.set(func() {
			lost := map[[2]int64]int{} // no piece is lost so often that the session ends
			w.delays = func(m *core.Message) (delays []time.Duration) {
				key := [2]int64{int64(m.Kind), m.Offset}
				if w.random.IntN(4) == 0 && lost[key] < 2 {
					lost[key]++
					return nil
				}
				for range 1 + w.random.IntN(3) {
					delays = append(delays, time.Duration(w.random.IntN(80))*time.Millisecond)
				}
				return delays
			}
		})
		var waiting []<-chan core.Reply
		for i := range 300 {
			data := fmt.Appendf(nil, "%0*d", 1+i%50*i%7*20_000, i)
			waiting = append(waiting, w.submit(core.Request{Kind: core.RequestCommand, Data: data}))
			pass(3 * time.Millisecond)
		}
		for i, next := range waiting {
			if r := <-next; r.Err != nil {
				t.Fatalf("command %d: %v", i, r.Err)
			}
		}
		pass(time.Second)
		got := w.arrivals()[1:]
		for i, a := range got {
			if n := bytes.TrimLeft(a.Data, "0"); i > 0 && string(n) != fmt.Sprint(i) {
				t.Fatalf("command %.20s arrived as number %d", n, i)
			}
		}
		if len(got) != len(waiting) {
			t.Errorf("%d commands arrived, want %d", len(got), len(waiting))
		}
	})
}

func TestOldMessagesCarryOutNothingAgain(t *testing.T) {
	for name, meanwhile := range map[string]func(w *world){
		"at once":             func(*world) {},
		"the replica is new":  func(w *world) { w.restart(1) },
		"the asker is new":    func(w *world) { w.restart(asker) },
		"the session is gone": func(*world) { pass(time.Minute) },
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.wantFrom(1, command)
				old := locked(w, func() []core.Message { return w.sent })
				meanwhile(w)
				for _, m := range slices.Concat(old, old) {
					w.deliver(m)
					pass(10 * time.Millisecond)
				}
				if n := len(w.arrivals()); n != 1 {
					t.Errorf("the command arrived %d times", n)
				}
			})
		})
	}
}

func TestBrokenSessionLeavesCommandUnknownAndMovesQuery(t *testing.T) {
	for name, c := range map[string]struct {
		fail   func(w *world)
		within time.Duration
	}{
		"silent":    {func(w *world) { w.cut(1) }, minSilence + time.Second},
		"restarted": {func(w *world) { w.restart(1) }, time.Second},
		"unreachable": {
			func(w *world) { w.cut(1); w.relay(asker).Inbox(&engine{}).Unreachable(addrOf(1)) }, tickTime,
		},
	} {
		t.Run(name, func(t *testing.T) {
			inWorld(t, func(w *world) {
				w.set(func() { w.serve = ignore })
				written, read := w.submit(command), w.submit(query)
				pass(10 * minSilence) // a slow replica is no silent one
				w.set(func() { w.serve = nil })
				began := time.Now()
				c.fail(w)
				if r := <-written; !errors.Is(r.Err, core.ErrUnknownOutcome) {
					t.Errorf("the command: %+v", r)
				}
				if r := <-read; string(r.Result.Value) != "node2" {
					t.Errorf("the query: %+v", r)
				}
				if took := time.Since(began); took > c.within || len(w.arrivals()) != 3 {
					t.Errorf("%d arrivals after %v", len(w.arrivals()), took)
				}
			})
		})
	}
}

func TestCommandThatWasNotSentGoesToNextReplica(t *testing.T) {
	inWorld(t, func(w *world) {
		w.cut(1)
		w.set(func() { w.lacks[2] = true })
		w.wantFrom(3, command)
		began := time.Now()
		w.wantFrom(3, command)
		if time.Since(began) > tickTime {
			t.Error("the silent node was waited for again")
		}
		w.cut()
		pass(time.Second)
		w.wantFrom(1, command) // the leader is back

		w.set(func() { w.lacks[1], w.lacks[3] = true, true })
		r := <-w.submit(command)
		if !errors.Is(r.Err, core.ErrNotLeader) || errors.Is(r.Err, core.ErrNoGroup) {
			t.Errorf("without any replica: %v", r.Err)
		}
	})
}

func TestCommandsFollowLeaderAndReadsStay(t *testing.T) {
	inWorld(t, func(w *world) {
		w.wantFrom(1, stale)
		w.wantFrom(1, piece)
		w.set(func() { w.leader = 3 })
		w.wantFrom(1, command)
		w.wantFrom(3, command)
		for _, q := range []core.Request{stale, query, piece} {
			w.wantFrom(1, q)
		}
		w.cut(1)
		w.wantFrom(3, stale)
		if all := w.arrivals(); all[len(all)-1].AtLeast != 10 {
			t.Error("the next replica may answer from an older state")
		}
		w.cut()
		w.set(func() { w.leader = 1 })
		w.wantFrom(3, command)
		pass(time.Second)
		w.wantFrom(3, stale)
	})
}

func TestRefusalsOfReplicas(t *testing.T) {
	for _, c := range []struct {
		err      error
		arrivals int
	}{
		{&core.NotLeaderError{}, 3}, {core.ErrQuarantined, 3}, {core.ErrBusy, 1},
		{core.ErrUnknownOutcome, 1}, {fmt.Errorf("%w: 7 bytes", core.ErrTooLarge), 1},
	} {
		inWorld(t, func(w *world) {
			w.set(func() {
				w.serve = func(_ core.NodeID, q core.Request) {
					q.Caller.Replied(q.Token, core.Reply{Err: c.err})
				}
			})
			err := (<-w.submit(command)).Err
			if err == nil || err.Error() != c.err.Error() || api.OutcomeOf(err) != api.OutcomeOf(c.err) ||
				len(w.arrivals()) != c.arrivals {
				t.Errorf("got %v after %d arrivals, want %v", err, len(w.arrivals()), c.err)
			}
		})
	}
}

func TestRequestsThatAreNotRelayed(t *testing.T) {
	inWorld(t, func(w *world) {
		local, own := command, stale
		local.Local, own.Local = true, true
		if r := <-w.submit(local); !errors.Is(r.Err, core.ErrNotLeader) || r.Leader != 1 {
			t.Errorf("a local command: %+v", r)
		}
		for _, q := range []core.Request{own, {Kind: core.RequestResync}} {
			if f := (<-w.submit(q)).Result.Failure; f == nil || f.Code != CodeNoReplica {
				t.Errorf("kind %d: %v", q.Kind, f)
			}
		}
		if r := <-w.submit(core.Request{Group: 5}); r.Err != core.ErrNoMachine {
			t.Errorf("an unknown group: %+v", r)
		}
		r := <-w.submit(core.Request{Data: make([]byte, maxRequestBytes+1)})
		if !errors.Is(r.Err, core.ErrTooLarge) || len(w.arrivals()) > 0 {
			t.Errorf("too large: %v; %d arrivals", r.Err, len(w.arrivals()))
		}
	})
}

func TestLargeResultLetsOthersPass(t *testing.T) {
	inWorld(t, func(w *world) {
		result := bytes.Repeat([]byte("0123456"), maxResultBytes/7+1)
		data := result[3 : 3+6<<20]
		w.set(func() {
			w.serve = func(_ core.NodeID, q core.Request) {
				value := result[:q.AtLeast]
				if q.Data != nil && !bytes.Equal(q.Data, data) {
					value = nil
				}
				q.Caller.Replied(q.Token, core.Reply{Result: core.Result{Value: value}})
			}
		})
		large := w.submit(core.Request{Kind: core.RequestCommand, Data: data, AtLeast: 33 << 20})
		<-w.submit(command)
		if len(large) > 0 {
			t.Error("a small result has waited for a large one")
		}
		w.cut(asker)
		before := locked(w, func() int { return len(w.sent) })
		pass(3 * tickTime)
		if n := locked(w, func() int { return len(w.sent) }) - before; n > 3*windowBytes/maxPieceBytes {
			t.Errorf("%d messages were sent without an acknowledgment", n)
		}
		w.cut()
		if r := <-large; !bytes.Equal(r.Result.Value, result[:33<<20]) {
			t.Errorf("got %d bytes, %v", len(r.Result.Value), r.Err)
		}
		r := <-w.submit(core.Request{Kind: core.RequestCommand, AtLeast: maxResultBytes + 1})
		if !errors.Is(r.Err, api.ErrReplyTooLarge) {
			t.Errorf("too large a result: %v", r.Err)
		}
	})
}

func TestCallsAreBoundedAndCloseAnswersThem(t *testing.T) {
	inWorld(t, func(w *world) {
		w.cut(asker)
		q := core.Request{Kind: core.RequestCommand, Data: make([]byte, maxGroupCallBytes/8)}
		var waiting []<-chan core.Reply
		for range 8 {
			waiting = append(waiting, w.submit(q))
		}
		if r := <-w.submit(q); r.Err != core.ErrBusy {
			t.Errorf("beyond the bound: %+v", r)
		}
		pass(tickTime)
		_ = w.relay(asker).Close()
		for _, next := range append(waiting, w.submit(q)) {
			if r := <-next; r.Err != core.ErrClosed {
				t.Errorf("after Close: %+v", r)
			}
		}
		if l := w.relay(asker).asking; l.total != (amount{}) || len(l.groups) > 0 {
			t.Errorf("still counted: %+v", l)
		}
	})
}

func TestAbandonedRequestsEndAtBothNodes(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(func() { w.serve = ignore })
		write, read := command, query
		write.Deadline = time.Now().Add(time.Second).UnixNano()
		read.Deadline = write.Deadline
		written := w.submit(write)
		if r := <-w.submit(read); r.Err != context.DeadlineExceeded {
			t.Errorf("the query: %+v", r)
		}
		if r := <-written; !errors.Is(r.Err, core.ErrUnknownOutcome) {
			t.Errorf("the command: %+v", r)
		}
		pass(tickTime)
		for _, a := range w.arrivals() {
			if !a.Caller.(core.Leaver).HasLeft(a.Token) {
				t.Error("the replica was not told")
			}
			a.Caller.Replied(a.Token, core.Reply{})
		}
		pass(tickTime)
	})
}

func TestInboxPassesOtherMessagesOn(t *testing.T) {
	r, next := New(Config{Node: 1}), &engine{room: 2}
	defer r.Close()
	own, other := core.Message{Kind: core.MsgRelay}, core.Message{Kind: core.MsgAppend}
	n := r.Inbox(next).Deliver([]core.Message{own, other, own, own, other, other, own})
	if n != 5 || !reflect.DeepEqual(next.got, []core.Message{other, other}) {
		t.Errorf("took %d, and passed on %v", n, next.got)
	}
}

func TestStatusIsThatOfLeader(t *testing.T) {
	inWorld(t, func(w *world) {
		want := func(id core.NodeID) {
			t.Helper()
			s, err := w.relay(asker).Status(context.Background(), orders)
			if err != nil || len(s.Groups) != 1 || s.Groups[0].Replica != id ||
				s.Groups[0].Role != "relay" {
				t.Fatalf("got %+v, %v, want the status of node %d", s, err, id)
			}
		}
		w.set(func() { w.leader = 2 })
		want(2)
		w.set(func() { w.leader = 3 })
		want(2)
		pass(statusAge)
		want(3)
		w.cut(asker)
		pass(statusAge)
		began := time.Now()
		_, err := w.relay(asker).Status(context.Background(), orders)
		if took := time.Since(began); err == nil || took > minSilence {
			t.Errorf("cut off: %v after %v", err, took)
		}
	})
}

func TestCall(t *testing.T) {
	inWorld(t, func(w *world) {
		r := w.relay(asker)
		for _, to := range []core.NodeID{2, asker} {
			ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
			defer cancel()
			if got, err := r.Call(ctx, to, 1, []byte("hi")); string(got) != "hi from 4" {
				t.Errorf("got %q, %v", got, err)
			}
			for i, want := range []error{
				core.ErrCompacted, &core.Failure{Code: "pending"}, context.DeadlineExceeded,
			} {
				if _, err := r.Call(ctx, to, uint8(2+i), nil); !errors.Is(err, want) {
					t.Errorf("got %v, want %v", err, want)
				}
			}
		}
		if _, err := r.Call(context.Background(), 9, 1, nil); err == nil {
			t.Error("a node that is no member has answered")
		}
	})
}

func TestSurveyPassesACutLinkAndADeadNode(t *testing.T) {
	inWorld(t, func(w *world) {
		w.set(func() {
			w.delays = func(m *core.Message) []time.Duration {
				if m.From == 1 || m.To == 1 || m.From == asker && m.To == 2 {
					return nil
				}
				return promptly(m)
			}
		})
		got := w.relay(asker).Survey(context.Background(), []core.NodeID{1, 2, 3, 4}).Nodes[:2]
		want := []directory.Holding{
			{Node: 1, Error: "node 1 does not answer"},
			{Node: 2, Replicas: []directory.Replica{{Error: "node2"}}},
		}
		if !reflect.DeepEqual(got, want) {
			t.Errorf("got %+v, want %+v", got, want)
		}
		got = w.relay(asker).Survey(context.Background(), []core.NodeID{2, 3}, 7).Nodes
		for _, h := range got {
			if len(h.Replicas) != 1 || h.Replicas[0].Group != 7 {
				t.Errorf("got %+v, want only the group that was asked for", h)
			}
		}
		for _, body := range []string{"", "0", "x", "9", "2 x"} {
			if reply := w.relay(asker).passOn(context.Background(), []byte(body)); reply.Err == nil {
				t.Errorf("detour to %q: got %+v, want an error", body, reply)
			}
		}
	})
}

func TestSurveyNamesNodesThatDoNotAnswer(t *testing.T) {
	inWorld(t, func(w *world) {
		w.cut(2)
		census := w.relay(asker).Survey(context.Background(), []core.NodeID{4, 2, 1})
		want := []directory.Holding{
			{Node: 1, Replicas: []directory.Replica{{Error: "node1"}}},
			{Node: 2, Error: "node 2 does not answer"},
			{Node: 4, Replicas: []directory.Replica{{Error: "node4"}}},
		}
		if !reflect.DeepEqual(census.Nodes, want) {
			t.Errorf("got %+v, want %+v", census.Nodes, want)
		}
		if census.Directory.Groups[0].Seed.Install != nil ||
			w.relay(asker).config.Directory().Groups[0].Seed.Install == nil {
			t.Error("the script must be in the directory, and not in the census")
		}
	})
}
