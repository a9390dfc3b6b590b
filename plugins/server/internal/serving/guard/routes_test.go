package guard

import (
	"testing"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// A node of an earlier version forwards the call of a client without a stamp, or with that user's.
func TestLeaderAdmitsOnlyTheRoutesOfANode(t *testing.T) {
	state := &access.State{Policy: new(access.Policy)}
	g := &Guard{config: Config{Machine: session.ContractOf(new(scripting.Machine))}}
	g.config.State = func() *access.State { return state }
	call, err := scripting.EncodeCall(reserved.Route)
	if err != nil {
		t.Fatal(err)
	}
	for _, user := range []string{"", "root", access.NodeUser} {
		kind, data := core.RequestCommand, call
		if user != "" {
			stamp := access.Stamp{Content: access.OfCommand, User: user}
			kind, data = core.RequestStamped, append(stamp.Append(nil), call...)
		}
		if f := g.AdmitRoute(core.DefaultGroup, kind, data); (f == nil) != (user == access.NodeUser) {
			t.Errorf("user %q: got %v", user, f)
		}
	}
}
