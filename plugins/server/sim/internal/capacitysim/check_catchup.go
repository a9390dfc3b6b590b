package capacitysim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// ruleCatchUp: while the present states of all machines fit a node, its replicas catch up within
// patience; and in the end no replica is stalled, and all have equal digests.
const ruleCatchUp virtual.Rule = "catch-up"

// target is what the replicas of a node have to apply.
type target struct {
	indexes []core.Index // by machine
	setAt   core.Instant
}

// checkCatchUp gives a node whose states fit a target, and another when it has reached that.
func (h *host) checkCatchUp() {
	w := h.w
	switch {
	case h.isAway || !h.hasMemory(catchesUpWithin, 0) || !h.hasDisk(w.machines...) || !w.isLed():
		h.target = nil
	case h.target == nil || h.hasApplied(h.target.indexes):
		w.countIf(caughtUp, h.target != nil && w.Now()-h.target.setAt > 2*lookEvery)
		h.target = &target{setAt: w.Now()}
		for _, m := range w.machines {
			h.target.indexes = append(h.target.indexes, m.applied)
		}
	case w.Now()-max(h.target.setAt, w.struckAt) > patience:
		w.Fail(ruleCatchUp, "the states at %v fit, but %v", h.target.indexes, h)
	}
}

// isLed reports whether each machine has a leader that is not away.
func (w *world) isLed() bool {
	return !slices.ContainsFunc(w.machines, func(m *machine) bool {
		return m.leader == nil || m.leader.isAway
	})
}

// checkReplicasEndEqual waits for the end of all faults, and then for equal replicas.
func (w *world) checkReplicasEndEqual() {
	w.Until(2*patience, func() bool { return !slices.ContainsFunc(w.hosts, (*host).hasFault) })
	var differing *host
	if !w.Until(patience, func() bool {
		differing = w.firstDiffering()
		return differing == nil
	}) {
		w.Fail(ruleCatchUp, "in the end, %v", differing)
	}
}

// firstDiffering returns a host that is down, has a stalled replica or differs from the first.
func (w *world) firstDiffering() *host {
	for _, h := range w.hosts {
		if h.process == nil {
			return h
		}
		for _, u := range h.process.DiskUses() {
			own, _ := h.process.Handler.GroupStatus(u.Group)
			first, _ := w.hosts[0].process.Handler.GroupStatus(u.Group)
			if own.AppliedIndex != first.AppliedIndex || own.Digest != first.Digest || own.Digest == 0 ||
				own.Quarantined != nil || h.process.stalled(&u) != "" {
				return h
			}
		}
	}
	return nil
}
