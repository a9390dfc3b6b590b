package capacitysim

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// The manual says "about 60%" for growth, and "within 70%" for catching up. These are percent of
// the limit. A machine that fills its node alone, and was refused, grows again from 56.5 %.
const (
	growsWithin     = 56
	catchesUpWithin = 62
)

// observe finds the leader of a machine, and its present state.
func (m *machine) observe() {
	m.leader = nil
	var last core.Index
	for _, h := range m.w.hosts {
		if h.process == nil {
			continue
		}
		u := h.process.DiskUses()[m.group-core.DefaultGroup]
		if u.Leader == h.id && (m.leader == nil || m.leader.isAway || !h.isAway && u.Last > last) {
			m.leader, last = h, u.Last
		}
		if u.Applied >= m.applied {
			m.applied, m.held = u.Applied, h.held(m.group)
			m.size, _ = h.process.contracts[m.group].Measured.Size()
		}
	}
}

// observe notes whether a host has room to grow, and counts its stalls.
func (h *host) observe() {
	for _, m := range h.w.machines {
		if h.isAway || !h.hasMemory(growsWithin, mostGrowth) || !h.hasDisk(m) {
			delete(h.roomSince, m)
		} else if h.roomSince[m] == 0 {
			h.roomSince[m] = h.w.Now()
		}
	}
	if h.process == nil {
		return
	}
	h.lacksMemory = false
	for _, u := range h.process.DiskUses() {
		lack := h.process.stalled(&u)
		h.lacksMemory = h.lacksMemory || lack == core.StalledMemory
		h.w.countIf(braked, u.IsBraked)
		h.w.countIf(stalledByMemory, lack == core.StalledMemory)
		h.w.countIf(stalledByDisk, lack == core.StalledDisk)
	}
	if h.w.Log != nil && h.w.Now()/lookEvery%5 == 0 {
		h.w.Logf("%v", h)
	}
}

// hasMemory reports whether the present states of all machines, and more bytes, fit within a
// percentage of the limit.
func (h *host) hasMemory(percent, more int64) bool {
	bytes := baseBytes + h.neighbour + more
	for _, m := range h.w.machines {
		bytes += max(m.held, m.size)
	}
	return bytes <= h.limit*percent/100
}

// hasDisk reports whether the disk has room for the present states of these machines to grow. The
// manual asks for "the next snapshot plus the reserve". Only the log and the newest snapshots count
// as used, so a node gains no excuse by keeping other files. The margin is:
//
//   - the part of every state that the node's snapshot lacks, which the next one takes for good;
//   - the command itself, in the log and in the snapshot;
//   - a sixteenth of the snapshot, because growth does not resume at the point of a refusal.
//
// Whatever its files are, a disk has room if no neighbour uses it, and it has four times the data
// beside twice the reserve.
func (h *host) hasDisk(growing ...*machine) bool {
	if h.process == nil {
		return false
	}
	d := &h.disk
	free, data, reserve := d.size-d.neighbour-d.bytesIn(logDir), mostGrowth, d.reserve()
	var next, unsaved int64
	for _, u := range h.process.DiskUses() {
		size := h.w.machine(u.Group).size
		free, data = free-inBlocks(u.SnapshotBytes), data+size
		unsaved += max(size-u.SnapshotBytes, 0)
	}
	for _, m := range growing {
		next = max(next, m.size)
	}
	margin := unsaved + 2*mostGrowth + next/16
	return free >= next+reserve+margin || d.neighbour == 0 && d.size >= 4*data+2*reserve
}

// String describes the room and the replicas of a host.
func (h *host) String() string {
	text := fmt.Sprintf("node %d uses %d of %d KiB, has %d of %d KiB free", h.id, h.used()/kib,
		h.limit/kib, h.disk.free()/kib, h.disk.size/kib)
	if h.process == nil {
		return text
	}
	for _, u := range h.process.DiskUses() {
		text += fmt.Sprintf(" [led by %d, at %d of %d, holds %d, stores %d+%d %s]", u.Leader, u.Applied,
			u.Last, h.held(u.Group)/kib, u.SnapshotBytes/kib, u.LogBytes/kib, h.process.stalled(&u))
	}
	return text
}
