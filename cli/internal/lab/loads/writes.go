package loads

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// writes is a ledger behind any entrance.
func writes() []whole.Part {
	var m *whole.Machine
	return []whole.Part{{
		Name: "writes", Kind: whole.Work, Odds: 35, Entrances: rules.Entrances(),
		Needs:   []whole.Trait{whole.Kept},
		Prepare: func(w *whole.World) { m = w.Place("writes", rules.Script(1)) },
		Start: func(w *whole.World) whole.Load {
			clients := rules.StartWriter(w.Create(m), w.Truth, m.Name)
			w.Cleanup(clients.Stop)
			return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
				return []rules.Verdict{clients.End(true)}
			}}
		},
	}}
}
