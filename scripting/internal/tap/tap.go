// Package tap is the contract between a machine of package scripting and the tools of package
// replay, which follow its calls while a client replays a log. No node has a listener.
package tap

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/internal/effects"
	"github.com/tidelock-raft/tidelock/scripting/internal/installed"
	"github.com/tidelock-raft/tidelock/scripting/internal/script"
	"github.com/tidelock-raft/tidelock/scripting/internal/state"
	"github.com/tidelock-raft/tidelock/scripting/internal/stats"
	"github.com/tidelock-raft/tidelock/scripting/internal/undo"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// UnusedIndex is beyond every log. The ids that Machine.Migrate makes have it, so that they are not
// those of real timers, outside calls or owners of rows.
const UnusedIndex core.Index = 1 << 62

// Call is a call of a function of the script, or a step of an undo. It is valid until EndCall has
// returned.
type Call struct {
	script.Call       // with unread arguments
	Err         error // of opening it
	Entry       *core.Entry
	Kind        stats.Kind
	Data        []byte // the request, with its arguments by position
	Route       script.Routed
	Undo        *undo.Step // nil: it calls the script
	Seed        uint64     // of math.random
}

// Listener follows a machine. Its methods run within Apply, and must leave the state as they have
// found it.
type Listener interface {
	// BeginCall is called before a call, when the interpreter has its entry and its caller.
	BeginCall(*Call)
	// EndCall is called after it, before its writes are committed or, after a failure, rolled back.
	EndCall(*Call, core.Result)
	// Abort is called before the calls since the last Commit are rolled back as a transaction.
	Abort()
	// Commit is called before each commit of the rows. cause is the function or the reserved name
	// that has run last, reserved.Expiry or script.Converting.
	Commit(cause string)
}

// Machine is what a listener has of a machine. Only the goroutine that applies uses it.
type Machine interface {
	// Listen replaces the listener; nil is none. It is called between entries.
	Listen(Listener)
	// Running returns the script that runs, and the interpreter of its commands.
	Running() (*installed.Script, *script.Script)
	// UseWriter replaces that interpreter by another of the same script, between entries.
	UseWriter(*script.Script)
	// State returns the rows, and the events and timers.
	State() (*state.Space, *effects.Store)
	// Language returns the version of the language in which a push would install a script.
	Language() uint32
	// Migrate returns a copy of the rows as a push in an entry would leave them to the script s.
	Migrate(s *script.Script, e *core.Entry) (*state.Space, *core.Failure)
	// Preview returns what a push of the script s in an entry would write, and why it would be
	// refused, if so. s is of no use afterwards.
	Preview(s *script.Script, e *core.Entry) (reserved.Writes, *core.Failure)
	// Invariant runs the invariant on the rows as they are, and returns its failure or nil. It may
	// take the steps of a call for each row, and any memory. It may be called in BeginCall.
	Invariant() *core.Failure
	// SizeCheck returns a function that reports whether the writes since exceed the size limit.
	SizeCheck() func() *core.Failure
}
