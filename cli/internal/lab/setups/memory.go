package setups

import (
	"github.com/tidelock-raft/tidelock/cli/internal/lab/whole"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// smallMemory gives the nodes a memory limit, so that they report their use and count commands. The
// disks are smaller, so only the loads that fill a machine reach it, and lower it for that.
func smallMemory() whole.Part {
	return whole.Part{
		Name: whole.SmallMemory, Odds: 15, Requires: []string{"small-disks"},
		Configure: func(w *whole.World, c *server.Config) {
			if h := w.Host(c.ID); h.MemoryLimit.Load() == 0 {
				h.MemoryLimit.Store(1 << 30)
			}
		},
	}
}
