package loads

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
)

// deliveries is providers who send webhooks, and other clients of routes.
func deliveries() []whole.Part {
	var m *whole.Machine
	return []whole.Part{{
		Name: "deliveries", Kind: whole.Work, Odds: 20, OnlyBecause: "it checks routes and webhooks",
		Needs:  []whole.Trait{whole.Kept, whole.ExactClocks},
		Causes: []string{"webhook_fails", "webhook_refused", "script_mismatch"},
		Prepare: func(w *whole.World) {
			m = w.Place("deliveries", rules.DeliveriesScript(1))
			m.HasRoutes = true
		},
		Start: func(w *whole.World) whole.Load {
			level := w.Look().Level(core.DefaultMachine)
			clients := rules.StartDeliveries(w.Create(m), w.Truth, m.Name, level)
			w.Cleanup(clients.Stop)
			return whole.Load{
				Tell: clients.Tell, Finish: func() []rules.Verdict { return clients.Finish().Check() },
			}
		},
	}}
}
