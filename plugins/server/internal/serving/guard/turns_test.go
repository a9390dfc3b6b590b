package guard

import (
	"errors"
	"fmt"
	"slices"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// held is a node that answers when a test says so.
type held struct {
	*world
	mu       sync.Mutex
	requests []core.Request
	replies  answer
}

func (h *held) Submit(requests []core.Request) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.requests = append(h.requests, requests...)
}

// take returns what has arrived once everybody waits.
func (h *held) take() []core.Request {
	synctest.Wait()
	h.mu.Lock()
	defer h.mu.Unlock()
	taken := h.requests
	h.requests = nil
	return taken
}

// send submits copies of a request, whose tokens ascend.
func (h *held) send(from *core.Credentials, r core.Request, n int) {
	requests := slices.Repeat([]core.Request{r}, n)
	for i := range requests {
		requests[i].Token, requests[i].Caller, requests[i].Credentials = uint64(i), h.replies, from
	}
	h.guard.Submit(requests)
}

// run answers what has arrived as if each call took so many steps, and returns the tokens.
func (h *held) run(steps int64) (tokens []uint64) {
	taken := h.take()
	for _, r := range taken {
		h.guard.Charge(core.DefaultGroup, r.User, steps, len(r.Data))
	}
	for _, r := range taken {
		tokens = append(tokens, r.Token)
		r.Caller.Replied(r.Token, core.Reply{})
	}
	return tokens
}

// withUsers runs a test with the stored user ann, and eve, who has the account of an end user.
func withUsers(t *testing.T, test func(h *held, ann, eve *core.Credentials)) {
	inWorld(t, func(w *world) {
		w.addUser("eve", access.Write)
		w.guard.accounts.open(accountKey{core.DefaultGroup, "eve"}, true, 0)
		w.addUser("ann", access.Write)
		w.enable()
		h := &held{world: w, replies: make(answer, 8192)}
		w.guard.config.Service = h
		test(h, &core.Credentials{Certificate: "ann"}, &core.Credentials{Certificate: "eve"})
	})
}

const slowSteps = 2_000_000 // 16 ms

func TestSlowAndLargeCommandsEnterTheLogInAWindow(t *testing.T) {
	large := callOf(core.RequestCommand, 0, "put", "x", string(make([]byte, 1_000_000)))
	for name, c := range map[string]struct {
		r     core.Request
		steps int64
	}{"slow": {write, slowSteps}, "large": {large, 0}} {
		withUsers(t, func(h *held, ann, _ *core.Credentials) {
			var all []uint64
			for h.send(ann, c.r, 40); len(all) < 40; {
				tokens := h.run(c.steps)
				all = append(all, tokens...)
				if len(tokens) == 0 || len(tokens) > 10 {
					t.Fatalf("%s: got %d commands at once", name, len(tokens))
				}
			}
			if !slices.IsSorted(all) {
				t.Errorf("%s: got the order %v", name, all)
			}
		})
	}
}

func TestCheapCallsAreNotHeldBack(t *testing.T) {
	withUsers(t, func(h *held, ann, eve *core.Credentials) {
		for _, from := range []*core.Credentials{eve, ann} { // only eve is alone
			for h.send(from, write, 100); len(h.run(0)) > 0; {
			}
			h.send(from, write, 1000)
			h.send(from, read, 1000)
			if len(h.run(0)) != 2000 {
				t.Error("not all calls have passed at once")
			}
		}
	})
}

func TestEndUserGetsAShareOfTheTimeBesideOthers(t *testing.T) {
	for _, r := range []core.Request{read, write} {
		withUsers(t, func(h *held, ann, eve *core.Credentials) {
			for h.send(eve, r, 100); len(h.run(0)) > 0; { // so the next are expected to be cheap
			}
			h.send(ann, read, 1)
			h.run(0)
			calls := 0
			for range 1000 {
				h.send(eve, r, 20)
				n := len(h.run(slowSteps))
				calls += n
				if n > crowdedWindow+1 {
					t.Fatalf("got %d calls at once", n)
				}
				for pass(10 * time.Millisecond); len(h.replies) > 0; {
					<-h.replies
				}
			}
			if want := int((freeCost + 10*time.Second/timeShare) / firstGuess); calls < want*3/4 ||
				calls > want+crowdedWindow {
				t.Errorf("got %d slow calls in 10 s, want %d", calls, want)
			}
			h.send(ann, r, 1)
			if !slices.ContainsFunc(h.take(), func(r core.Request) bool { return r.User == "ann" }) {
				t.Error("another user has to wait")
			}
		})
	}
}

func TestRefusalForTimeSaysWhenTheDebtIsPaid(t *testing.T) {
	withUsers(t, func(h *held, ann, eve *core.Credentials) {
		h.send(ann, read, 1)
		h.run(0)
		h.send(eve, read, 1)
		h.run(50_000_000)
		_, _ = <-h.replies, <-h.replies
		h.send(eve, read, 1)
		err := (<-h.replies).Err
		after := core.RetryAfter(err)
		if !errors.Is(err, access.ErrQuota) || after.Round(time.Second/10) != 4800*time.Millisecond {
			t.Fatalf("got %v, and %v to wait", err, after)
		}
		for _, name := range []string{reserved.Outdated, reserved.Events} {
			args := map[string][]any{reserved.Outdated: {""}, reserved.Events: {nil, 0, 0, 0}}[name]
			h.send(eve, callOf(core.RequestQuery, core.Stale, name, args...), 1)
			if got := h.take(); len(got) != 1 || got[0].User != access.NodeUser {
				t.Errorf("the poll %s for all streams arrives as %s", name, fmt.Sprint(got))
			}
		}
		pass(after - time.Millisecond)
		h.send(eve, read, 1)
		if len(h.take()) != 0 {
			t.Error("a call passes earlier")
		}
		pass(2 * time.Millisecond)
		if len(h.take()) != 1 {
			t.Error("no call passes then")
		}
	})
}

func TestCommandOfAClientWhoHasLeftIsNotSubmitted(t *testing.T) {
	withUsers(t, func(h *held, ann, _ *core.Credentials) {
		r := write
		r.Deadline = time.Now().Add(time.Second).UnixNano()
		h.send(ann, r, 20)
		pass(2 * time.Second)
		if n := len(h.take()); n+len(h.replies) != 20 || !errors.Is((<-h.replies).Err, core.ErrBusy) {
			t.Errorf("%d commands were submitted, and %d refused", n, len(h.replies))
		}
	})
}

func TestRefusalForTimeCountsTheResultsOfUnansweredCalls(t *testing.T) {
	large := core.Reply{Result: core.Result{Value: make([]byte, 16<<20)}}
	withUsers(t, func(h *held, ann, eve *core.Credentials) {
		h.send(ann, read, 1)
		h.run(0)
		h.send(eve, read, 3)
		running := h.take()
		running[0].Caller.Replied(0, large)
		_, _ = <-h.replies, <-h.replies
		h.send(eve, read, 1)
		after := core.RetryAfter((<-h.replies).Err)
		for _, r := range running[1:] {
			r.Caller.Replied(0, large)
			<-h.replies
		}
		pass(after - time.Second)
		h.send(eve, read, 1)
		if len(h.take()) != 0 || len(h.replies) != 1 {
			t.Errorf("a call is not refused a second before %v", after)
		}
		pass(time.Second + time.Millisecond)
		h.send(eve, read, 1)
		if len(h.take()) != 1 {
			t.Errorf("no call passes after %v", after)
		}
	})
}

func TestCallIsRefusedIfItCannotPassBeforeItsDeadline(t *testing.T) {
	withUsers(t, func(h *held, ann, eve *core.Credentials) {
		h.send(ann, read, 1)
		h.run(0)
		h.send(eve, write, 1)
		h.run(int64((freeCost + maxDelay/timeShare/2) / stepCost))
		_, _ = <-h.replies, <-h.replies
		r := read
		r.Deadline = time.Now().Add(maxDelay / 4).UnixNano()
		h.send(eve, r, 1)
		if len(h.replies) != 1 || core.RetryAfter((<-h.replies).Err) < maxDelay/2 {
			t.Error("the call is not refused at once, with its time")
		}
	})
}

func TestEndUserHasOneLargeCommandInTheLogBesideOthers(t *testing.T) {
	large := callOf(core.RequestCommand, 0, "put", "x", string(make([]byte, 200_000)))
	withUsers(t, func(h *held, ann, eve *core.Credentials) {
		h.send(eve, large, 3)
		if len(h.run(0)) != 3 {
			t.Error("a user who is alone is held back")
		}
		h.send(ann, read, 1)
		h.run(0)
		h.send(eve, large, 3)
		for range 3 {
			if n := len(h.run(0)); n != 1 {
				t.Fatalf("got %d commands at once, want 1", n)
			}
		}
	})
}
