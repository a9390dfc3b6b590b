package capacitysim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/sim/internal/virtual"
)

// ruleDeletions: while no fault lasts, a deletion that is retried is accepted within patience,
// however full the nodes are; and once the rows are deleted, writes resume within patience.
const ruleDeletions virtual.Rule = "deletions"

// checkDeletion insists on one deletion after the other, until the clients end.
func (m *machine) checkDeletion() {
	if w := m.w; w.phase != ending {
		m.demand("deletion", m.call("delete", m.recentKey()), func() {
			w.After(w.Span(0, 2*second), m.checkDeletion)
		})
	}
}

// checkDeletionsFree deletes all rows, and then writes to each machine.
func (w *world) checkDeletionsFree() {
	for _, step := range []func(*machine, func()){(*machine).empty, (*machine).resume} {
		left := len(w.machines)
		for _, m := range w.machines {
			step(m, func() { left-- })
		}
		if !w.Until(20*patience, func() bool { return left == 0 }) {
			w.Fail(ruleDeletions, "%d machines are not freed", left)
		}
	}
}

// empty deletes rows until the machine has none.
func (m *machine) empty(done func()) {
	if m.size < kib {
		done()
		return
	}
	m.demand("deletion", m.call("trim", 100), func() { m.empty(done) })
}

func (m *machine) resume(done func()) { m.demand("write after all deletions", m.write(), done) }

// demand insists on a command that must be accepted while no fault lasts.
func (m *machine) demand(what string, command []byte, done func()) {
	w, faultAt := m.w, core.Instant(0)
	m.insist(command, func(since core.Instant) bool {
		if slices.ContainsFunc(w.hosts, (*host).hasFault) {
			faultAt = w.Now()
		}
		if w.Now()-max(since, faultAt, w.struckAt) > patience {
			w.Fail(ruleDeletions, "machine %d takes no %s", m.group, what)
		}
		return true
	}, done)
}

func (h *host) hasFault() bool { return h.isAway || h.isSqueezed() || h.disk.neighbour > 0 }
