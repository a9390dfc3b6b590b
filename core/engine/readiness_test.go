package engine

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
)

func TestKnownIndexIsReportedWhileCatchingUp(t *testing.T) {
	d := newDesk(t, Config{Node: 1, Readiness: true}, 1, 2, 3)
	d.in.Messages = append(d.in.Messages, core.Message{
		Kind: core.MsgAppend, Group: core.DefaultGroup, From: 2, To: 1, Term: 1,
	})
	d.step()
	r := &d.engine.byID[core.DefaultGroup].readiness
	r.readEnded(r.probe, 70)
	if s := d.engine.StatusOf(core.DefaultGroup); s.Unready == "" || s.KnownIndex != 70 {
		t.Errorf("behind: got %q and %d, want a reason and 70", s.Unready, s.KnownIndex)
	}
	r.applied = 70
	if s := d.engine.StatusOf(core.DefaultGroup); s.Unready != "" || s.KnownIndex != 0 {
		t.Errorf("caught up: got %q and %d, want neither", s.Unready, s.KnownIndex)
	}
}
