package capacitysim

import "github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"

// ruleEqual: without faults and neighbours, no replica of equal nodes stalls, unless its disk has
// lacked room. The manual says: "While their disks have room, nodes with equal memory fill up
// together, and none stalls below 90%." Blocks that are partly used may take a host of a few MiB
// there. A replica that has stalled for its disk may then wait for memory too.
const ruleEqual virtual.Rule = "equal"

func (h *host) checkEqualNodes() {
	if !h.w.isEqual || h.w.hasFaults {
		return
	}
	for _, u := range h.process.DiskUses() {
		if h.process.stalled(&u) != "" && !h.hasLackedDisk && !h.hasPassedPeak {
			h.w.Fail(ruleEqual, "machine %d stalls: %v", u.Group, h)
		}
	}
}

// noteFreeSpace is called when a node measures its disk. The manual lets it lack room while the
// free space is "below the next snapshot plus the reserve", also if removed files are the cause.
func (h *host) noteFreeSpace() {
	for _, m := range h.w.machines {
		h.hasLackedDisk = h.hasLackedDisk || h.disk.free() < m.size+h.disk.reserve()
	}
}
