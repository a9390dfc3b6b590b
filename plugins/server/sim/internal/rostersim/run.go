package rostersim

import (
	"io"

	"github.com/tidelock-raft/tidelock/core"
)

// turmoil is how long the operator and the faults act.
const turmoil = 50 * second

// run runs the world of a seed up to its rest, or to a violation.
func run(seed uint64, log io.Writer) *world {
	w := newWorld(seed, log)
	level := func(most float64) float64 { return most * float64(w.Rand.IntN(3)) / 2 }
	w.hesitation, w.lostReply, w.upset = level(0.2), level(0.5), level(0.3)
	w.found()
	w.Repeat(second/3, func() bool {
		if !w.isHealed || w.Chance(0.1) {
			w.write()
		}
		return true
	})
	w.Pass(draw(w, 0, 5*second)) // so that some clusters form under faults
	w.act(w.Span(second, 8*second))
	w.Pass(turmoil)
	w.isHealed, w.lostReply, w.upset, w.hesitation = true, 0, 0, 0
	if w.Chance(0.4) { // else spares replace them
		w.removeDeadVoters()
	}
	w.rest()
	if w.Chance(0.3) {
		w.killVoter()
	}
	if w.Chance(0.4) {
		w.replaceVoters()
	}
	if w.day != fullDay {
		w.abandonLearners()
	}
	return w
}

// found starts the first hosts, one of which init has made the founder.
func (w *world) found() {
	for range draw(w, 3, 3, 4, 5, 6) {
		w.addHost()
	}
	v := w.hosts[0].volume
	v.id, v.isForming, w.holders[1] = 1, true, v
	for _, h := range w.hosts {
		w.After(w.Span(0, second), h.start)
	}
}

// act runs actions at a mean interval until all is healed. Each world has its own weights, so that
// some concentrate on a few actions. The leader is struck more often than others.
func (w *world) act(mean core.Instant) {
	var urn []action
	for _, a := range actions {
		for range a.weight * draw(w, 0, 1, 1, 4) {
			urn = append(urn, a)
		}
	}
	w.Repeat(mean, func() bool {
		h := w.living()[0]
		if leader := w.leader(); leader != nil && w.Chance(0.3) {
			h = leader.host
		}
		if !w.isHealed && len(urn) > 0 {
			draw(w, urn...).run(h)
		}
		return !w.isHealed
	})
}

// removeDeadVoters does what an operator does who does not wait for exchanges.
func (w *world) removeDeadVoters() {
	w.Until(restTime, func() bool {
		w.Pass(second)
		w.restartOutsiders()
		dead := w.deadVoters()
		isWaiting := func(h *host) bool { return !h.runs() }
		if len(dead) > 0 && w.leader() != nil && len(w.where(isWaiting)) == 0 {
			w.remove(dead[0])
		}
		return len(dead) == 0
	})
}
