package capacitysim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/sim/internal/virtual"
)

// ruleEqual: without faults and neighbours, no replica of equal nodes stalls for memory. The manual
// says: "Nodes with equal memory fill up together, and none stalls. Disks of equal size do not".
const ruleEqual virtual.Rule = "equal"

func (h *host) checkEqualNodes() {
	if !h.w.isEqual || h.w.hasFaults {
		return
	}
	for _, u := range h.process.DiskUses() {
		if h.process.stalled(&u) == core.StalledMemory {
			h.w.Fail(ruleEqual, "machine %d stalls: %v", u.Group, h)
		}
	}
}
