package rostersim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// fullDay is the silence after which the manual lets a learner go. No seed lasts that long.
const fullDay = 24 * 3600 * second

// leaveTime is how long restarts, an election and the removals may take, beside the day.
const leaveTime = 15 * second

// checkRemoval checks a member that the roster has decided to remove.
func (p *process) checkRemoval(id core.NodeID) {
	w := p.w
	w.leaving[id] = true
	switch silence := p.silenceOf(id); {
	case silence < w.day:
		w.Fail(ruleRemoval, "node %d is removed after %d s", id, silence/second)
	case w.kept[id]:
		w.Fail(ruleRemoval, "node %d is removed, which ran with --learner or --id", id)
	case w.needed[id]:
		w.Fail(ruleRemoval, "node %d is removed, which has replicas or is drained", id)
	}
}

// checkLeaving checks a member that a leader has just left out without an operator.
func (p *process) checkLeaving(before core.Membership, id core.NodeID) {
	w := p.w
	w.count(left)
	if m, _ := before.Find(id); !w.leaving[id] || m.Role != core.Learner {
		w.Fail(ruleVoters, "node %d is removed", id)
	}
	// The last answer may have arrived in the step of the proposal.
	if w.Now()-p.heard[id].beforeLast < election-tick {
		w.Fail(ruleRemoval, "node %d is removed while it answers", id)
	}
}

// abandonLearners destroys the hosts of all learners, some of which must stay members. Nodes
// restart meanwhile. It checks ruleLeaves.
func (w *world) abandonLearners() {
	w.hesitation, w.onExchange = 0, nil
	for range 2 {
		w.addHost().start()
	}
	w.Pass(15 * second) // the last faults end
	w.rest()
	for _, h := range w.learners() {
		if w.Chance(0.3) {
			h.volume.isPinned = true
			h.restart(millisecond)
		}
		w.needed[h.volume.id] = w.Chance(0.2)
	}
	w.rest()
	if w.Violation != nil {
		return
	}
	gone := w.learners()
	for _, h := range gone {
		w.Logf("%v is destroyed", h)
		h.stop()
		h.isGone = true
	}
	w.hesitation = draw(w, 0, 0.5)
	w.upsetDay(gone)
	w.hesitation = 0
	w.Pass(w.day + leaveTime)
	w.rest()
	for _, h := range gone {
		id := h.volume.id
		mustStay := w.kept[id] || w.needed[id]
		w.countIf(stayed, w.kept[id])
		w.countIf(stayedNeeded, w.needed[id])
		if h.isGone && !mustStay && slices.Contains(w.members.With(core.Learner), id) {
			w.Fail(ruleLeaves, "%v is still a member of %v", h, w.members)
		}
	}
}

// learners returns the hosts that run a learner.
func (w *world) learners() []*host {
	return w.where(func(h *host) bool {
		return h.runs() && slices.Contains(w.members.With(core.Learner), h.volume.id)
	})
}

// upsetDay lets some part of a day pass, or a little more. Then it may restart the leader or all
// nodes, and may let a destroyed host return for good or for a moment.
func (w *world) upsetDay(gone []*host) {
	w.Pass(draw(w, w.Span(0, w.day), w.day+w.Span(0, 2*second)))
	if leader := w.leader(); leader != nil && w.Chance(0.5) {
		w.count(dayUpset)
		for _, h := range draw(w, []*host{leader.host}, w.living()) {
			h.restart(w.Span(millisecond, second))
		}
	}
	if len(gone) == 0 || w.Chance(0.5) {
		return
	}
	w.count(learnerBack)
	h := gone[0]
	h.isGone = false
	h.start()
	w.Pass(3 * second)
	if w.Chance(0.5) && slices.Contains(w.learners(), h) {
		h.stop()
		h.isGone = true
	}
}
