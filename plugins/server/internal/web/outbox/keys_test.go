package outbox

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

var errLost = errors.New("lost")

// receiver is a Tidelock with the real table of keys. It counts how often it executes each body.
type receiver struct {
	core.StateMachine
	w        *world
	keys     *session.Machine
	index    core.Index
	ahead    time.Duration // of its clock
	executed map[string]int
	refused  int
}

// newReceiver returns the receiver of a world, whose time it moves away from zero.
func newReceiver(w *world) *receiver {
	r := &receiver{w: w, executed: map[string]int{}}
	r.keys = session.Wrap(r)
	r.keys.SetLevel(core.LevelKeyAge)
	w.run(24 * time.Hour)
	return r
}

func (r *receiver) Apply(dst []core.Result, entries []core.Entry) ([]core.Result, error) {
	for _, e := range entries {
		r.executed[string(e.Data)]++
		dst = append(dst, core.Result{})
	}
	return dst, nil
}

func (r *receiver) respond(q Request) *Response {
	h := session.Header{Op: session.OpKeyed, Key: core.CommandKey{Key: q.Key}, Age: q.KeyAge}
	data, _ := h.AppendBinary(nil)
	r.index++
	results, err := r.keys.Apply(nil, []core.Entry{{Kind: core.EntrySession,
		Position: core.Position{Term: 1, Index: r.index}, Time: int64(r.w.now + r.ahead),
		Data: append(data, q.Body...)}})
	if err != nil {
		r.w.t.Fatal(err)
	}
	if f := results[0].Failure; f != nil {
		at, _ := session.TimeOfRefusal(f)
		r.refused++
		return &Response{Status: 409, KeepsKeys: session.KeyTime, RefusedAt: at.UnixMilli()}
	}
	return &Response{Status: 200, KeepsKeys: session.KeyTime}
}

// life is the Host of a process that can end.
type life struct {
	*world
	hasEnded bool
}

func (l *life) Outbox() (scripting.Outbox, bool) {
	o, ok := l.world.Outbox()
	return o, ok && !l.hasEnded
}

func (l *life) Submit(kind core.RequestKind, data []byte, done func(core.Reply)) {
	if !l.hasEnded {
		l.world.Submit(kind, data, func(r core.Reply) {
			if !l.hasEnded {
				done(r)
			}
		})
	}
}

// elect makes a process the leader that knows nothing of earlier attempts and responses.
func (w *world) elect() *life {
	l := &life{world: w}
	w.term, w.caller = w.term+1, New(l)
	w.policy = &Policy{gate: gate{now: w.policy.gate.now}}
	w.caller.Changed()
	return l
}

func (w *world) held() []scripting.OutsideCall {
	query := scripting.EncodeCallsQuery(scripting.CallsQuery{IsHeld: true, Limit: maxListed})
	calls, _, _ := scripting.DecodeCalls(w.machine.Query(query).Value)
	return calls
}

// faults returns the ways in which attempts fare during a time.
func (r *receiver) faults(lasts time.Duration) []func(Request) *Response {
	w, end := r.w, r.w.now+lasts
	all := []func(Request) *Response{
		r.respond,
		func(Request) *Response { return &Response{Err: errLost, IsUnsent: true} },
		func(Request) *Response { return &Response{Status: 502} },
		func(q Request) *Response {
			r.respond(q)
			w.respond = func(Request) *Response { return &Response{Status: 502} }
			return &Response{Err: errLost}
		},
	}
	if r.ahead < 0 { // such a clock hides the time in a queue
		return all
	}
	return append(all, func(q Request) *Response { // the receiver is stopped, and reads them later
		w.after(end-w.now, func() { r.respond(q) })
		return &Response{Err: errLost}
	})
}

// TestNoCallIsExecutedTwiceUnderFaults allows a further execution for each retry by an operator.
func TestNoCallIsExecutedTwiceUnderFaults(t *testing.T) {
	refused, retried := 0, 0
	for seed := range uint64(60) {
		w := newWorld(t, seed)
		r, leader, retries := newReceiver(w), w.elect(), map[string]int{}
		r.ahead, w.loses = []time.Duration{0, 0, 2 * time.Hour, -2 * time.Hour}[seed%4], 5
		retryAll := func() {
			for _, c := range w.held() {
				retries[c.Body]++
				retried++
				w.apply(scripting.EncodeRetryCall(c.ID))
			}
		}
		const calls = 20
		for n := range calls {
			lasts := time.Duration(w.rng.Int64N(int64(3*time.Hour)) >> w.rng.IntN(8))
			faults := r.faults(lasts)
			w.respond = faults[w.rng.IntN(len(faults))]
			w.pay("a", n)
			w.run(lasts)
			switch w.rng.IntN(8) {
			case 0, 1: // the sender is down
				leader.hasEnded = true
				w.run(time.Duration(w.rng.IntN(2)) * 2 * time.Hour)
				leader = w.elect()
			case 2:
				retryAll()
			case 3:
				if r.ahead >= 0 { // nothing reveals that a clock which was behind has caught up
					r.ahead += time.Duration(w.rng.IntN(2)) * 2 * time.Hour
				}
			}
		}
		w.respond = r.respond
		for range 4 {
			w.run(time.Hour)
			retryAll()
		}
		for n := range calls {
			body := fmt.Sprint(n)
			if got := r.executed[body]; got < 1 || got > 1+retries[body] || w.answers(n) != "1" {
				t.Fatalf("seed %d: call %d has %d executions, %d retries by the operator and %s answers",
					seed, n, got, retries[body], w.answers(n))
			}
		}
		refused += r.refused
	}
	if refused == 0 || retried == 0 {
		t.Errorf("got %d refusals and %d retries, want some of each", refused, retried)
	}
}

func TestCallIsHeldBeforeTheShorterPeriodEnds(t *testing.T) {
	const h = time.Hour
	for _, c := range []struct{ configured, stated, timeout, want time.Duration }{
		{0, 0, 0, MaxAge}, {h, 0, 0, h * 23 / 24}, {0, h, 0, h * 23 / 24}, {h, 48 * h, 0, h * 23 / 24},
		{48 * h, 24 * h, 0, 23 * h}, {48 * h, 0, 0, 46 * h}, {0, 48 * h, 0, MaxAge},
		{h, 0, h / 4, h * 3 / 4}, {h, 0, 2 * h, h / 2},
	} {
		w := newWorld(t, 1)
		w.policy.keepsKeys, w.policy.timeout = c.configured, c.timeout
		w.respond = func(Request) *Response { return &Response{Status: 503, KeepsKeys: c.stated} }
		w.pay("a", 0)
		w.run(50 * h)
		last := w.sent["0"][len(w.sent["0"])-1].at
		if last >= c.want || last < c.want-lastRetry-time.Second || len(w.held()) != 1 {
			t.Errorf("%+v: got the last attempt at %v, and %d held calls", c, last, len(w.held()))
		}
	}
}

func TestCallThatNeverReachedTheServiceIsSentLate(t *testing.T) {
	for name, c := range map[string]struct {
		outage       time.Duration
		hasNewLeader bool
		executed     int
	}{
		"same leader": {2 * time.Hour, false, 1},
		"new leader":  {2 * time.Hour, true, 0},
		"too late":    {MaxAge, false, 0},
	} {
		w := newWorld(t, 1)
		r, leader := newReceiver(w), w.elect()
		w.respond = func(Request) *Response { return &Response{Err: errLost, IsUnsent: true} }
		w.pay("a", 0)
		w.run(c.outage)
		if c.hasNewLeader {
			leader.hasEnded = true
			w.elect()
		}
		w.respond = r.respond
		w.run(time.Hour)
		if r.executed["0"] != c.executed || len(w.held()) != 1-c.executed {
			t.Errorf("%s: got %d executions and %d held calls", name, r.executed["0"], len(w.held()))
		}
	}
}

func TestReceiverWhoseClockIsAheadGetsCalls(t *testing.T) {
	w := newWorld(t, 1)
	r := newReceiver(w)
	r.ahead, w.respond = 5*time.Hour, r.respond
	w.policy.final = []int{409}
	for n := range 3 {
		w.pay("a", n)
		w.run(time.Minute)
	}
	if len(r.executed) != 3 || r.refused != 1 {
		t.Errorf("got the executions %v and %d refusals, want 3 and 1", r.executed, r.refused)
	}
}

// stopped is the Host of a leader that is stopped for two hours after each read.
type stopped struct{ deposed }

func (s stopped) Submit(kind core.RequestKind, data []byte, done func(core.Reply)) {
	s.world.Submit(kind, data, func(r core.Reply) { s.after(2*time.Hour, func() { done(r) }) })
}

func TestLeaderThatWasStoppedAfterItsReadRepeatsNothing(t *testing.T) {
	w := newWorld(t, 1)
	r := newReceiver(w)
	w.respond, w.caller = r.respond, New(stopped{deposed{w}})
	w.pay("a", 0)
	w.run(time.Second)
	w.elect()
	w.run(3 * time.Hour)
	if len(w.sent["0"]) != 2 || r.executed["0"] != 1 {
		t.Errorf("got %d attempts and %d executions, want 2 and 1", len(w.sent["0"]), r.executed["0"])
	}
}

func TestHeadersAboutKeys(t *testing.T) {
	for _, c := range []struct {
		status    int
		keeps, at string
		want      Response
	}{
		{409, "3600", "7", Response{KeepsKeys: time.Hour, RefusedAt: 7000}},
		{200, "60", "7", Response{KeepsKeys: time.Minute}},
		{409, "-1", "soon", Response{}},
		{409, "99999999999999", "99999999999999999", Response{}},
	} {
		got := send(t, Config{}, "1", func(w http.ResponseWriter, _ *http.Request) {
			w.Header().Set(keepsKeysHeader, c.keeps)
			w.Header().Set(refusedAtHeader, c.at)
			w.WriteHeader(c.status)
		})
		if got.KeepsKeys != c.want.KeepsKeys || got.RefusedAt != c.want.RefusedAt {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

// TestRequestIsUnsentOnlyWithoutAnyConnection has the service fail after it has read the second
// request. net/http then connects again, and returns the error of that.
func TestRequestIsUnsentOnlyWithoutAnyConnection(t *testing.T) {
	var requests, dials atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) {
		_, _ = io.ReadAll(r.Body)
		if requests.Add(1) > 1 {
			panic(http.ErrAbortHandler)
		}
	}))
	defer server.Close()
	dial := func(ctx context.Context, address string) (net.Conn, error) {
		if dials.Add(1) > 1 {
			return nil, errLost
		}
		return new(net.Dialer).DialContext(ctx, "tcp", address)
	}
	s, err := NewService(Config{URL: server.URL, Dial: dial})
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for i := range int32(3) {
		r := s.Send(t.Context(), Request{Key: "k", Body: "1"})
		if hasArrived := requests.Load() > i; r.IsUnsent == hasArrived || r.IsUnsent != (i == 2) {
			t.Errorf("request %d: got %+v after %d have arrived", i, r, requests.Load())
		}
	}
}

func TestLimitsOfKeepsKeys(t *testing.T) {
	for d, isValid := range map[time.Duration]bool{
		0: true, minKeepsKeys: true, reserved.DeliverySeconds * time.Second: true,
		-time.Hour: false, time.Second: false, (reserved.DeliverySeconds + 1) * time.Second: false,
	} {
		_, err := NewPolicy(Config{KeepsKeys: d}, nil)
		if (err == nil) != isValid || err != nil && !strings.Contains(err.Error(), "1m to 168h") {
			t.Errorf("%v: got %v", d, err)
		}
	}
}
