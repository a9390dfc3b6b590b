package setups

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// zones puts node N into zone N modulo the number of zones. A host keeps its zone under another id.
func zones() whole.Part {
	var count int
	return whole.Part{
		Name: "zones", Odds: 35, Causes: []string{"shared_zone", "zone_needed"},
		Prepare: func(w *whole.World) {
			count = whole.Pick(w, 2, 3, 3, 9)
			w.Note("up to %d zones", count)
		},
		Configure: func(_ *whole.World, c *server.Config) {
			c.Zone = cmp.Or(c.Zone, fmt.Sprint("z", int(c.ID)%count))
		},
	}
}

// PartialService is a service that some nodes lack. Scripts declare it, and none calls it.
const PartialService = "partial"

// partialService is for the operator's own machines.
func partialService() whole.Part {
	var lacking []core.NodeID
	var addr string
	return whole.Part{
		Name: "partial-service", Odds: 10, Requires: []string{"machines"},
		Causes: []string{"service_missing", "service_shared"},
		Prepare: func(w *whole.World) {
			addr = w.NewAddr()
			for range 1 + w.Rand.IntN(2) {
				lacking = append(lacking, core.NodeID(1+w.Rand.IntN(w.Options.Nodes)))
			}
			w.Note("nodes %v lack a service", lacking)
		},
		Configure: func(_ *whole.World, c *server.Config) {
			if !slices.Contains(lacking, c.ID) {
				whole.AddService(c, PartialService, server.Service{URL: "http://" + addr})
			}
		},
	}
}
