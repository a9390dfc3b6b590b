package capacitysim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// ruleGrowth: while a majority has room, a write that is retried is accepted within growthPatience.
const ruleGrowth virtual.Rule = "growth"

// growthPatience begins anew when a node leaves or returns. It allows for an election, and for a
// node to stall.
const growthPatience = 4 * second

// checkGrowth insists on one write after the other, until the clients end.
func (m *machine) checkGrowth() {
	w := m.w
	m.isOverdue = false
	if w.phase == ending {
		return
	}
	m.insist(m.write(), func(since core.Instant) bool {
		waited := w.Now() - max(since, w.struckAt, m.majorityHasRoomSince())
		m.isOverdue = waited > growthPatience/2
		if waited > growthPatience {
			w.Fail(ruleGrowth, "machine %d does not grow, though a majority has room", m.group)
		}
		return w.phase != ending
	}, func() { w.After(w.Span(0, 2*second), m.checkGrowth) })
}

// majorityHasRoomSince returns since when the same majority has had room, or else the present.
func (m *machine) majorityHasRoomSince() core.Instant {
	w := m.w
	var since []core.Instant
	for _, h := range w.hosts {
		if at, ok := h.roomSince[m]; ok {
			since = append(since, at)
		}
	}
	if 2*len(since) <= len(w.hosts) {
		return w.Now()
	}
	slices.Sort(since)
	return since[len(w.hosts)/2]
}
