package loads

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/rules"
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
)

// ordered is sessions whose batches overtake each other.
func ordered() []whole.Part {
	var m *whole.Machine
	return []whole.Part{{
		Name: "ordered", Kind: whole.Work, Odds: 20, Entrances: []rules.Entrance{rules.Batch},
		OnlyBecause: "only a batch can ask for an order",
		Needs:       []whole.Trait{whole.Kept},
		Prepare:     func(w *whole.World) { m = w.Place("ordered", rules.OrderScript) },
		Start: func(w *whole.World) whole.Load {
			clients := rules.StartOrdered(w.Create(m), w.Truth, m.Name, w.Judge("order", rules.OrderSays))
			w.Cleanup(clients.Stop)
			return whole.Load{Tell: clients.Tell, Finish: func() []rules.Verdict {
				clients.Finish()
				return nil
			}}
		},
	}}
}
