package replicas

import (
	"errors"
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// inner is a service that carries everything out, for node 1.
type inner struct{ leader core.NodeID }

func (inner) Submit(requests []core.Request) {
	for _, r := range requests {
		r.Caller.Replied(r.Token, core.Reply{Index: 7})
	}
}

func (s inner) Status() core.NodeStatus {
	return core.NodeStatus{
		Node: 1, Groups: []core.GroupStatus{{Group: core.DefaultGroup, Leader: s.leader}},
	}
}

// heard gathers replies by token.
type heard map[uint64]core.Reply

func (h heard) Replied(token uint64, r core.Reply) { h[token] = r }

// fake is a machine whose readiness and taste are given.
type fake struct {
	core.StateMachine
	ready bool
}

func (f fake) Ready() bool { return f.ready }

func (f fake) Admit(command []byte) *core.Failure {
	if string(command) == "bad" {
		return &core.Failure{Code: "bad"}
	}
	return nil
}

func TestGateIsClosedUntilTheMachineIsReady(t *testing.T) {
	for _, c := range []struct {
		ready, local bool
		kind         core.RequestKind
		leader       core.NodeID
		want         error
		told         core.NodeID
	}{
		{true, false, core.RequestCommand, 2, nil, 0},
		{false, false, core.RequestCommand, 0, core.ErrNotLeader, 0},
		{false, false, core.RequestCommand, 1, core.ErrNotLeader, 0},
		{false, false, core.RequestCommand, 2, core.ErrNotLeader, 2},
		{false, true, core.RequestCommand, 2, core.ErrNotLeader, 2},
		{false, true, core.RequestCommand, 1, core.ErrBusy, 0},
		{false, false, core.RequestQuery, 2, core.ErrNotLeader, 2},
		{false, true, core.RequestQuery, 2, core.ErrBusy, 2},
	} {
		got := heard{}
		(&dispatcher{node: inner{c.leader}, isReady: fake{ready: c.ready}.Ready}).Submit([]core.Request{{
			Group: core.DefaultGroup, Kind: c.kind, Local: c.local, Token: 3, Caller: got,
		}})
		if r := got[3]; len(got) != 1 || !errors.Is(r.Err, c.want) || r.Leader != c.told {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}

func TestLogAndBackupDoNotWaitForTheMachine(t *testing.T) {
	answerWith := func(index core.Index) func(core.Request) {
		return func(r core.Request) { r.Caller.Replied(r.Token, core.Reply{Index: index}) }
	}
	for ready, want := range map[bool]core.Index{true: 7, false: 0} {
		got := heard{}
		d := dispatcher{
			log: answerWith(1), backup: answerWith(2), node: inner{}, isReady: fake{ready: ready}.Ready,
		}
		d.Submit([]core.Request{
			{Kind: core.RequestCommand, Token: 0, Caller: got},
			{Kind: core.RequestLog, Token: 1, Caller: got},
			{Kind: core.RequestBackup, Token: 2, Caller: got},
		})
		if len(got) != 3 || got[0].Index != want || got[1].Index != 1 || got[2].Index != 2 {
			t.Errorf("ready %t: got %+v", ready, got)
		}
	}
}

// TestNativeMachineHasNoGate holds that a machine that is always ready is served as before.
func TestNativeMachineHasNoGate(t *testing.T) {
	got := heard{}
	d := dispatcher{node: inner{}, isReady: new(Replica).IsReady}
	d.Submit([]core.Request{{Token: 1, Caller: got}})
	if got[1].Index != 7 {
		t.Errorf("got %+v", got)
	}
}
