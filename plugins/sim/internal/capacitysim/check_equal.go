package capacitysim

import "github.com/tidelock-raft/tidelock/plugins/sim/internal/virtual"

// ruleEqual: without faults and neighbours, no replica of equal nodes stalls, unless its disk has
// lacked room. The manual says: "While their disks have room, nodes with equal memory fill up
// together, and none stalls." A replica that has stalled for its disk may then wait for memory too.
const ruleEqual virtual.Rule = "equal"

func (h *host) checkEqualNodes() {
	if !h.w.isEqual || h.w.hasFaults {
		return
	}
	h.hasLackedDisk = h.hasLackedDisk || !h.hasDisk(h.w.machines...)
	for _, u := range h.process.DiskUses() {
		if h.process.stalled(&u) != "" && !h.hasLackedDisk {
			h.w.Fail(ruleEqual, "machine %d stalls: %v", u.Group, h)
		}
	}
}
