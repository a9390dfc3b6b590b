package rostersim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// exchangeTime is how long an election and an exchange may take, beside replaceAfter.
const exchangeTime = 5 * second

// replaceVoters replaces the host of each voter as an autoscaling group does: it starts one in the
// same zone, destroys the old one once the new one is a spare, and removes nothing. It checks
// rulePrompt.
func (w *world) replaceVoters() {
	w.hesitation, w.onExchange = 0, nil
	w.Pass(15 * second) // the last faults end
	w.rest()
	if len(w.members.With(core.Voter)) < minVoters || len(w.deadVoters()) > 0 {
		return
	}
	for i, id := range w.members.With(core.Voter) {
		old, next := w.holders[id].owner, w.addHost()
		next.zone, next.isLearner = old.zone, false
		next.start()
		w.Pass(spareAfter + exchangeTime)
		w.rest()
		if w.Violation != nil {
			return
		}
		if len(w.spares()) > 0 && !w.awaitExchange(old) {
			return
		}
		w.countIf(inTurn, i > 0)
	}
	w.rest()
}

// awaitExchange destroys the host of a voter, and reports whether a spare has taken its vote.
func (w *world) awaitExchange(old *host) bool {
	id := old.volume.id
	inZone := func(spare core.NodeID) bool { return w.zoneOf(spare) == old.zone }
	if !slices.ContainsFunc(w.spares(), inZone) { // the new host has become one of five voters
		return false
	}
	w.Logf("%v is destroyed", old)
	old.stop()
	old.isGone = true
	isExchanged := w.Until(replaceAfter+exchangeTime, func() bool {
		return !slices.Contains(w.members.With(core.Voter|core.Outgoing), id)
	})
	if !isExchanged {
		w.Fail(rulePrompt, "node %d still votes, beside the spares %v", id, w.spares())
	}
	return isExchanged
}
