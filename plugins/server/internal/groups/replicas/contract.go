package replicas

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Script has the optional interfaces that session.Contract cannot have, because they name types of
// package scripting. The Lua machine implements them, and so does one that embeds it.
type Script struct {
	// Local has a script of its own, which it may have to install first. nil: it is no Lua machine.
	Local interface {
		Ready() bool
		Local() scripting.Source
	}
	// Running identifies the running script. It may be nil.
	Running interface {
		Running() (scripting.Identity, bool)
	}
}

// ScriptOf is session.ContractOf for a Script.
func ScriptOf(m core.StateMachine) (s Script) {
	resolve(m, &s.Local)
	resolve(m, &s.Running)
	return s
}

func resolve[I any](m core.StateMachine, field *I) { *field, _ = m.(I) }

// installed returns the entry that has installed the running script, or zero.
func (s Script) installed() core.Index {
	if s.Running == nil {
		return 0
	}
	script, _ := s.Running.Running()
	return script.Index
}

// luaContract lists the optional interfaces that a node expects of the Lua machine, so that the
// compiler checks them.
func luaContract(m *scripting.Machine) (session.Contract, Script) {
	return session.Contract{
		Machine: m, Reader: m, UserApplier: m, ClaimsApplier: m, LargeReplier: m, Leveled: m, Readier: m,
		Placed: m, Timed: m, Discarder: m, Digester: m, Itemizer: m, Stringer: m, Describer: m, Public: m,
		Namer: m, Admitter: m, LevelAdmitter: m, Timers: m, Expiring: m, Sized: m,
		Events: m, Counted: m, Measured: m, Reclaimer: m, Watcher: m, Forecaster: m, Growing: m,
		Boundable: m, Storer: m, Estimator: m, Refuser: m, Worker: m, LongQuerier: m, Compactor: m,
		Peaker: m, Executor: m,
	}, Script{Local: m, Running: m}
}
