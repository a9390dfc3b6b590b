package httpapi_test

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestAnswerNamesAnotherLeaderIfACallNeedsIt(t *testing.T) {
	withJobs(t, func(b batcher, f *faulty) {
		const stale, command = `{"query":"get","read":"stale"}`, `{"command":"no"}`
		for _, c := range []struct {
			leader     core.NodeID
			body, want string
		}{
			{2, command, "2"}, {2, getA, "2"}, {2, `{"query":"get","read":"lease"}`, "2"},
			{2, stale + "\n" + getA + "\n" + stale, "2"},
			{2, stale, ""}, {2, `{"query":"get","read":"bounded"}`, ""},
			{1, command, ""}, {0, command, ""},
		} {
			f.instead.Store(new(func(r core.Request) bool {
				failed := core.Result{Failure: &core.Failure{Code: "no"}}
				r.Caller.Replied(r.Token, core.Reply{Result: failed, Index: 9, Leader: c.leader})
				return true
			}))
			r, _ := askWith(b.t, b.client, "POST", b.root+"/batch", c.body)
			if r.Header.Get("Raft-Leader") != c.want || r.Header.Get("Raft-Node") != "1" {
				b.t.Errorf("%+v: got %v", c, r.Header)
			}
		}
	})
}
