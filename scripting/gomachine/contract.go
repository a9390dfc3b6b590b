package gomachine

import "github.com/tidelock-raft/tidelock/core/session"

// The compiler checks the optional interfaces that a node expects of a machine in Go.
func _(m *machine) session.Contract {
	return session.Contract{
		Machine: m, UserApplier: m, Discarder: m, Digester: m, CostlyDigester: m, StableDigester: m,
		Stringer: m, Describer: m, Namer: m, Encoded: m, Holder: m, Watcher: m, Forecaster: m,
		CommandLister: m, Leveled: m,
	}
}
