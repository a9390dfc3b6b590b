package guard

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// replying is a service that answers every request, and a caller that keeps the last reply.
type replying struct {
	core.Service
	reply core.Reply
}

func (s *replying) Replied(_ uint64, r core.Reply) { s.reply = r }

func (s *replying) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Value: []byte("secret")}})
	}
}

func TestRelayedQueryIsRefusedAfterARevocation(t *testing.T) {
	w := newWorld(t)
	w.addUser("ann", access.Admin)
	w.enable()
	s, state := new(replying), w.guard.config.State
	query := core.Request{
		Kind: core.RequestQuery, User: "ann", Checked: state().Policy.Index, Caller: s,
	}
	Relayed(s, state).Submit([]core.Request{query})
	if s.reply.Result.Value == nil {
		t.Errorf("before: got %+v", s.reply)
	}
	w.change(access.Change{Op: access.RemoveUser, User: "ann"})
	w.apply()
	Relayed(s, state).Submit([]core.Request{query})
	if r := s.reply.Result; r.Value != nil || r.Failure.Code != access.CodeOutdated {
		t.Errorf("after: got %+v", r)
	}
}
