package sim

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

func init() {
	register(FaultNoMemory, class{name: "no memory", perMinute: 12, draw: drawNoMemory,
		begin: fetchSnapshots})
}

func drawNoMemory(d *drawer, f *Fault) {
	f.Node, f.Number = d.host(), d.rng.Uint64N(20)
	if d.rng.IntN(2) == 0 {
		f.Span = d.span(Second/10, 2*Second)
	}
}

// allowance implements node.Config.Allowance.
func (h *Host) allowance(core.GroupID, int64, int64) int {
	for _, a := range h.w.active {
		if a.Kind != FaultNoMemory || a.Node != h.ID {
			continue
		}
		if a.count < a.Number {
			a.count++
			return 1
		}
		if !a.spent {
			a.spent = true
			h.w.countFault(a.Kind)
		}
		return 0
	}
	return math.MaxInt
}

// fetchSnapshots makes a braked replica ask for a snapshot at intervals of Span, as a server does
// if the state of the leader has shrunk.
func fetchSnapshots(w *World, a *activeFault) {
	if a.Span == 0 || w.now >= a.Until {
		return
	}
	if h := w.Host(a.Node); h.Up() {
		if u := h.handler.DiskUses()[0]; u.IsBraked {
			h.events.Reliefs = append(h.events.Reliefs, engine.Relief{Group: u.Group, Fetch: u.Applied})
			h.wake()
		}
	}
	w.After(a.Span, func() { fetchSnapshots(w, a) })
}
