package replicas

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// TestLeaderKeepsOutWhatTheMachineDoesNotAdmit, in a session or not.
func TestLeaderKeepsOutWhatTheMachineDoesNotAdmit(t *testing.T) {
	header, err := session.Header{Op: session.OpCommand, Session: 300, Sequence: 7}.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	keyed, err := core.CommandKey{Key: "k"}.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	r := &Replica{id: core.DefaultGroup, contract: session.ContractOf(fake{})}
	for _, c := range []struct {
		kind    core.RequestKind
		data    string
		refused bool
	}{
		{core.RequestCommand, "bad", true},
		{core.RequestCommand, "good", false},
		{core.RequestSession, string(header) + "bad", true},
		{core.RequestSession, string(header) + "good", false},
		{core.RequestSession, "bad", false}, // its entry does no harm
		{core.RequestChange, "bad", false},
		{core.RequestKeyed, string(keyed) + "bad", true},
		{core.RequestKeyed, string(keyed) + "good", false},
		{core.RequestKeyed, string(header) + "good", true},
		{core.RequestSession, string(keyed) + "good", true},
	} {
		got := r.Admit(core.ServedLevel, c.kind, []byte(c.data))
		if (got != nil) != c.refused {
			t.Errorf("%+v: got %v", c, got)
		}
	}
}
