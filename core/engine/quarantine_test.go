package engine

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

// TestNewLeaderDoesNotAskItselfForASnapshot: the vote and a tick come in the same step, before the
// change of role ends the resync.
func TestNewLeaderDoesNotAskItselfForASnapshot(t *testing.T) {
	d, answers := newDesk(t, Config{Node: 1}, 1, 2, 3), notes{}
	d.ask(answers, core.Request{Kind: core.RequestResync, Token: 1})
	for _, kind := range []core.MessageKind{core.MsgPreVote, core.MsgVote} {
		var asked []core.Message
		d.until(kind.String(), func() bool { asked = d.take(kind); return len(asked) > 0 })
		d.step() // its own vote is durable
		d.in.Messages = append(d.in.Messages, core.Message{
			Kind: kind + 1, Group: core.DefaultGroup, From: 2, To: 1, Term: asked[0].Term,
		})
	}
	d.step()
	if sent := d.take(core.MsgResync); !d.leads() || len(sent) > 0 {
		t.Errorf("leads: %v; sent %v", d.leads(), sent)
	}
	if f := answers[1].Result.Failure; f == nil || f.Code != "leader" {
		t.Errorf("got %+v", answers)
	}
}
