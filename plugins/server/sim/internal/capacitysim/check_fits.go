package capacitysim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// ruleFits: no node exceeds its memory, and none ends or hangs for a disk that only its machines
// have filled.
//
// A node cannot undo what it has accepted. So after a loss of memory, it may exceed the rest by
// the entries that it had before it could react, also when it replays them after a start.
const ruleFits virtual.Rule = "fits"

const (
	// reactionTime is how long a node may take to notice a loss of memory, and to tell its leaders.
	reactionTime = second
	// longestWait is how long a write of the log may wait for space.
	longestWait = 3 * second
	// rowBlockBytes is the memory that a machine may take for an overwrite which does not grow it.
	rowBlockBytes = 80 * kib
)

// tolerance is what ruleFits allows a node that has lost memory.
type tolerance struct {
	until core.Instant // the end of the last reactionTime
	marks []core.Index // the ends of its logs then, or at a later start; nil: it has applied them
	bytes int64        // the least that it has used since it applied them, and a margin
}

// tolerateLoss is called when a node loses memory.
func (h *host) tolerateLoss() { h.tolerance.until = h.w.Now() + reactionTime }

// tolerateReplay is called when a node starts.
//
// docs/operate/capacity.md lets a node exceed its limit "at a start just after one machine has
// shrunk and another has grown", because the snapshots of both are then large.
func (h *host) tolerateReplay() {
	h.loaded = 0
	for i, before := range h.lastHeld {
		if h.held(h.w.machines[i].group) > before+rowBlockBytes {
			h.loaded = h.used() - h.neighbour
		}
	}
	if h.isSqueezed() {
		h.tolerance.until = h.w.Now() + millisecond
		h.checkMemory()
	}
}

// checkMemory is called after each step of a node.
func (h *host) checkMemory() {
	t, used := &h.tolerance, h.used()
	h.hasPassedPeak = h.hasPassedPeak || used > h.limit*9/10
	if h.w.Now() < t.until {
		t.marks = t.marks[:0]
		for _, u := range h.process.DiskUses() {
			t.marks = append(t.marks, u.Last)
		}
	}
	most := used - h.neighbour + mostGrowth + int64(len(h.w.machines))*rowBlockBytes
	if t.marks != nil || most < t.bytes {
		t.bytes = most
	}
	if t.marks != nil && h.hasApplied(t.marks) {
		t.marks = nil
	}
	own := used - h.neighbour
	exceeds := own > h.memory || used > h.limit && own > t.bytes
	if isExcused := h.defaultHasGoneOn(used) || own <= h.loaded; exceeds && !isExcused {
		h.w.Fail(ruleFits, "%v", h)
	}
	if !exceeds {
		h.loaded = 0
	}
	h.lastHeld = h.lastHeld[:0]
	for _, m := range h.w.machines {
		h.lastHeld = append(h.lastHeld, h.held(m.group))
	}
}

// defaultHasGoneOn reports whether the memory in use is explained by the default machine, which has
// grown above the peak beside other machines. docs/operate/capacity.md lets a node exceed its limit
// "by one command of a named machine and one of default that together store more than a twelfth".
func (h *host) defaultHasGoneOn(used int64) bool {
	peak, held := h.limit*9/10, h.held(core.DefaultGroup)
	if used <= peak {
		h.defaultBelowPeak = held
	}
	grown := held - h.defaultBelowPeak
	most := max(peak+mostGrowth, h.loaded) + min(grown, h.limit/64+mostGrowth)
	return len(h.w.machines) > 1 && grown > 0 && used <= most
}

// hasApplied reports whether each replica has applied the entry at its index.
func (h *host) hasApplied(indexes []core.Index) bool {
	for i, u := range h.process.DiskUses() {
		if u.Applied < indexes[i] {
			return false
		}
	}
	return true
}

// checkDisk checks that the log of a node does not wait for space for long.
func (h *host) checkDisk() {
	switch p := h.process; {
	case p == nil || p.store.fullSince == 0:
	case h.disk.neighbour > 0 || h.isAway:
		p.store.fullSince = h.w.Now()
	case h.w.Now()-p.store.fullSince > longestWait:
		h.w.Fail(ruleFits, "the log waits for space: %v", h)
	}
}
