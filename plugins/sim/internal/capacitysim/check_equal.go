package capacitysim

import "github.com/tidelock-raft/tidelock/plugins/sim/internal/virtual"

// ruleEqual: without faults and neighbours, nodes with equal memory and equal disks refuse growth
// together, and none of their replicas stalls.
const ruleEqual virtual.Rule = "equal"

func (h *host) checkEqualNodes() {
	if !h.w.isEqual || h.w.hasFaults {
		return
	}
	for _, u := range h.process.DiskUses() {
		if h.process.stalled(&u) != "" {
			h.w.Fail(ruleEqual, "machine %d stalls: %v", u.Group, h)
		}
	}
}
