package httpapi_test

import (
	"testing"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

func TestClosedSessionSaysWhichCommandsWereNotApplied(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		s, name := b.open()
		b.expect("1", s, add(1))
		askWith(b.t, b.client, "DELETE", b.root+"/sessions/"+name, "")
		const expired = "410 session_expired unknown"
		got := b.expect(expired+"; "+expired, s, add(1), add(2))
		f.refuse(&core.Failure{Code: core.CodeForbidden}, "@withdraw")
		got = append(got, b.expect(expired, s, add(3))...)
		if got[0].UnappliedMS != 0 || got[1].UnappliedMS < 3600e3 || got[2].UnappliedMS < 3600e3 {
			b.t.Errorf("got %#v", got)
		}
	})
}

func TestReplacedMachineRulesOutCommandsSinceItsStart(t *testing.T) {
	withHost(t, "", func(h hosted) {
		b := batcher{h.t, h.client, "http://node/v1/machines/jobs"}
		h.Create("jobs", jobs)
		old, _ := b.open()
		<-time.After(time.Minute)
		h.Create("jobs", jobs)
		<-time.After(64 * time.Millisecond)
		if got := b.expect("410 session_expired unknown", old, add(1)); got[0].UnappliedMS != 63 {
			h.t.Errorf("got %#v", got)
		}
	})
}

func TestIndexOfAnotherHistoryIsNotWaitedFor(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		var got core.Request
		f.instead.Store(new(func(r core.Request) bool { got = r; return false }))
		b.open()
		for history, want := range map[string]core.Request{
			"":                      {Level: core.Stale, AtLeast: 1},
			f.History().ID.String(): {Level: core.Stale, AtLeast: 1},
			"00000000000000ff":      {Level: core.Linearizable},
		} {
			askWith(b.t, b.client, "POST", b.root+"/batch",
				`{"query":"get","args":["a"],"read":"stale","at_least":1}`, "Raft-Machine-History: "+history)
			if got.Level != want.Level || got.AtLeast != want.AtLeast {
				b.t.Errorf("history %q: got %v at least %d", history, got.Level, got.AtLeast)
			}
		}
	})
}

func TestOnlyUsersLearnTheHistoryOfAMachine(t *testing.T) {
	withHost(t, "secret", func(h hosted) {
		historyFor := func(token string) string {
			r, _ := askWith(h.t, h.client, "POST", "http://node/v1/machines/jobs/batch", getA,
				"Authorization: Bearer "+token)
			return r.Header.Get("Raft-Machine-History")
		}
		h.Create("jobs", jobs)
		first := historyFor("secret")
		h.Create("jobs", jobs)
		second, hidden := historyFor("secret"), historyFor("wrong")
		if len(first) != 16 || len(second) != 16 || first == second || hidden != "" {
			h.t.Errorf("got %q, %q, and for a stranger %q", first, second, hidden)
		}
	})
}
