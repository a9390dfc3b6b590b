package guard

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// flood submits copies of a query that the node does not answer by itself, until one is refused.
func (w *world) flood(from *core.Credentials, r core.Request) (admitted int, refusal error) {
	done := make(answer, poolBytes/callBytes)
	r.AtLeast, r.Caller, r.Credentials = 100, done, from
	for ; len(done) == 0 && admitted < cap(done); admitted++ {
		w.guard.Submit([]core.Request{r})
	}
	if len(done) == 0 {
		return admitted, nil
	}
	return admitted - 1, (<-done).Err
}

func TestOneUserLeavesRoomForTheCallsOfOthers(t *testing.T) {
	large := callOf(core.RequestQuery, core.Stale, "get", string(make([]byte, 1<<20)))
	for _, r := range []core.Request{read, large} {
		inWorld(t, func(w *world) {
			w.addUser("ann", access.Write)
			w.addUser("bob", access.Write)
			w.enable()
			ann, bob := &core.Credentials{Certificate: "ann"}, &core.Credentials{Certificate: "bob"}
			n, err := w.flood(bob, r)
			if held := n * (callBytes + len(r.Data)); !errors.Is(err, access.ErrQuota) ||
				held < poolBytes/10*7 || held > poolBytes/8*7 {
				t.Errorf("bob holds %d bytes in %d calls: %v", held, n, err)
			}
			w.want(bob, write, "ok")
			if m, _ := w.flood(ann, r); m < n/16 {
				t.Errorf("ann gets %d calls beside %d", m, n)
			}
			for _, parked := range w.parked {
				parked.Caller.Replied(0, core.Reply{})
			}
			if total := w.guard.shares.total.Load(); total != 0 {
				t.Errorf("%d bytes count after all replies", total)
			}
			if again, _ := w.flood(bob, r); again != n {
				t.Errorf("bob gets %d calls again, want %d", again, n)
			}
		})
	}
}

func TestOneSenderLeavesRoomInABacklog(t *testing.T) {
	var b backlog
	from := func(token string) *call {
		return &call{request: core.Request{Credentials: &core.Credentials{Token: token}}}
	}
	for b.add(from("bob")) {
	}
	if !b.add(from("ann")) {
		t.Errorf("no room beside %d calls", b.calls)
	}
}

func TestPollsDoNotCountAsRequests(t *testing.T) {
	page := func(n int) []byte {
		return value.AppendArray(value.AppendString(value.AppendMap(nil, 2), "events"), n)
	}
	poll := func(args ...any) core.Request {
		return callOf(core.RequestQuery, core.Stale, args[0].(string), args[1:]...)
	}
	long := make([]byte, updateBytes)
	for _, c := range []struct {
		r     core.Request
		reply []byte
		want  int // of 100
	}{
		{poll(reserved.Events, "news", 1, 10, 0), append(page(0), 0, 0), 100},
		{poll(reserved.Changes, "k", 1, 10, 0), append(page(0), 0, 0), 100},
		{poll(reserved.Follow, "call", "tag"), value.AppendNil(nil), 100},
		{poll(reserved.Poll, "call", true, 7, ""), value.AppendNil(nil), 100},
		{poll(reserved.Events, "news", 1, 10, 0), append(page(1), 0, 0, 0), 100},
		{poll(reserved.Events, "news", 1, 10, 0), append(page(1), long...), 2 * pollsPerRequest},
		{poll(reserved.News, 1, ""), long, 100},
		{poll(reserved.Follow, "call", "tag"), value.AppendBool(nil, true), 2 * pollsPerRequest},
		{poll(reserved.Poll, "call", true, 0, ""), value.AppendNil(nil), 2},
	} {
		inWorld(t, func(w *world) {
			w.addUser("ann", access.Admin)
			w.change(access.Change{Op: access.SetQuota, User: "ann", Quota: access.Quota{Requests: 2}})
			w.enable()
			ann, done := &core.Credentials{Certificate: "ann", Address: "a:1"}, make(answer, 100)
			c.r.AtLeast, c.r.Caller, c.r.Credentials = 1, done, ann
			got := 0
			for range cap(done) {
				w.guard.Submit([]core.Request{c.r})
				if len(w.parked) > got {
					w.parked[got].Caller.Replied(0, core.Reply{Result: core.Result{Value: c.reply}})
					got++
				}
			}
			if got != c.want {
				t.Errorf("%q with the reply %q: %d pass, want %d", c.r.Data, c.reply, got, c.want)
			}
			if c.want > 2 {
				w.want(ann, read, "ok")
			}
		})
	}
}

func TestRefusalByQuotaSaysWhenThereIsRoom(t *testing.T) {
	inWorld(t, func(w *world) {
		who, q := &call{user: "ann", request: read}, access.Quota{Requests: 10}
		charge := func(n int) error { c := *who; return w.guard.charge(&c, q, w.Now(), n) }
		_ = charge(59) // as a batch does
		after := core.RetryAfter(charge(1))
		if after.Round(time.Millisecond) != 5*time.Second {
			t.Errorf("got %v, want 5s", after)
		}
		pass(after - time.Millisecond)
		if charge(1) == nil {
			t.Error("there is room earlier")
		}
		pass(2 * time.Millisecond)
		if charge(1) != nil {
			t.Error("there is no room then")
		}
	})
}

func TestManyUsersDoNotResetAQuota(t *testing.T) {
	inWorld(t, func(w *world) {
		charge := func(user string, n int) error {
			return w.guard.charge(&call{user: user}, access.Quota{Requests: 1}, w.Now(), n)
		}
		_ = charge("app:bob", 1000)
		for i := range 40 * firstSweep {
			_ = charge(fmt.Sprint("app:", i), 1)
			if i%firstSweep == 0 {
				pass(time.Second)
			}
		}
		if n := len(w.guard.quotas.users); charge("app:bob", 1) == nil || n > 4*firstSweep {
			t.Errorf("bob has a new quota, or %d users are too many", n)
		}
	})
}
