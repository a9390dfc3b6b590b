package replay

import (
	"fmt"
	"iter"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/tap"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// Part is a call, or writes outside calls.
type Part struct {
	Kind  Kind
	Title string // outside calls, the kind in words

	// Push is the entry that has begun a Conversion. Reads of later states come out converted.
	Push core.Index

	// Request is an encoded call with its arguments by position, and Keys yields the collection and
	// the key of each row that it has written. They are nil outside calls.
	Request []byte
	Keys    iter.Seq2[string, any]
}

// OnParts has f called for each part of the next entries of a machine, until end is called. It
// costs less than Explain. A part is valid until f returns. An observer of the machine gets the
// writes of a call after f has got the call, and other writes before f gets their part.
func OnParts(m *scripting.Machine, f func(Part)) (end func()) {
	m.Tap().Listen(&naming{follower{machine: m.Tap()}, f})
	return func() { m.Tap().Listen(nil) }
}

// naming is the listener of OnParts.
type naming struct {
	follower
	f func(Part)
}

func (n *naming) BeginCall(*tap.Call) { n.began = n.real().position() }
func (*naming) Abort()                {}

func (n *naming) EndCall(call *tap.Call, r core.Result) {
	n.f(Part{Kind: kindOf(call), Request: call.Data, Keys: func(yield func(string, any) bool) {
		if r.Failure != nil {
			return
		}
		real := n.real()
		for _, c := range n.journal.Changes(real.space, n.began.rows, real.s.Owners) {
			if !yield(c.Collection, script.ItemKey(c.Key)) {
				return
			}
		}
	}})
}

func (n *naming) Commit(cause string) {
	if space, _ := n.machine.State(); space.Mark() > 0 {
		if p, ok := partOutsideCalls(cause); ok {
			if running, _ := n.machine.Running(); p.Kind == Conversion {
				p.Push = pushOf(running)
			}
			n.f(p)
		}
	}
}

// pushOf returns the entry that has installed the version of a script, before any upgrades of it.
func pushOf(s *installed.Script) core.Index {
	index := s.Index
	for i := 0; i < len(s.Previous) && s.Previous[i].Version == s.Version; i++ {
		index = s.Previous[i].Index
	}
	return index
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
