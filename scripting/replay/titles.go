package replay

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Part names a call, or writes outside calls.
type Part struct {
	Kind     Kind
	Function string // empty outside calls
	Title    string // in words, with the arguments
}

// OnParts has f called for each part of the next entries of a machine, until end is called. It costs
// less than Explain.
func OnParts(m *scripting.Machine, f func(Part)) (end func()) {
	m.Tap().Listen(&naming{machine: m.Tap(), f: f})
	return func() { m.Tap().Listen(nil) }
}

// naming is the listener of OnParts.
type naming struct {
	machine tap.Machine
	f       func(Part)
}

func (n *naming) BeginCall(call *tap.Call) {
	n.f(Part{kindOf(call), functionOf(call), titleOf(call)})
}

func (*naming) EndCall(*tap.Call, core.Result) {}
func (*naming) Abort()                         {}

func (n *naming) Commit(cause string) {
	if space, _ := n.machine.State(); space.Mark() > 0 {
		if p, ok := partOutsideCalls(cause); ok {
			n.f(p)
		}
	}
}

func titleOf(call *tap.Call) string {
	if call.Undo != nil {
		return fmt.Sprintf("undo of %s", call.Undo.Name)
	}
	if call.Err != nil {
		return "command that cannot be read"
	}
	return string(kindOf(call)) + " " + showCall(functionOf(call), argumentsOf(call.Call, call.Data))
}

// partOutsideCalls returns the part for the cause of a commit, unless a call has made its writes.
func partOutsideCalls(cause string) (_ Part, ok bool) {
	switch {
	case cause == reserved.Expiry:
		return Part{Kind: Expiry, Title: "deletion of expired rows"}, true
	case cause == script.Converting:
		return Part{Kind: Conversion, Title: "conversion of rows"}, true
	case changesScript(cause):
		return Part{Kind: Migration, Title: "rows that the change of the script has written"}, true
	}
	return Part{}, false
}
