package node

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// expireEvery is the time between two looks at a machine for results that have expired.
const expireEvery = core.Instant(time.Minute)

// Purge passes a purge to its group. It does not block; the store shows the outcome.
func (n *Node) Purge(p engine.Purge) {
	if n.mailbox.post(func() { n.handler.completed.Purges = append(n.handler.completed.Purges, p) }) {
		n.notify()
	}
}

// Period returns engine.Engine.Period, or zero if the node has stopped.
func (n *Node) Period() time.Duration {
	period, _ := inHandler(n, n.handler.engine.Period)
	return time.Duration(period)
}

// expireResults is machine.expireResults for the groups that apply no entries.
func (h *Handler) expireResults(events *engine.Events) {
	if h.now < h.expireResultsAt {
		return
	}
	h.expireResultsAt = h.now + core.Instant(time.Second)
	for _, m := range h.machines {
		m.expireResults(&events.Requests)
	}
}

// expireResults appends the request by which a leader removes the results that sessions and keys
// have kept beyond their time. They may be copies of deleted rows, and would stay in every snapshot
// until a client uses a session or a key.
func (m *machine) expireResults(requests *[]core.Request) {
	h := m.handler
	if h.now < m.expireAt || !m.mayRelieve() {
		return
	}
	m.expireAt = h.now + expireEvery
	if !h.engine.IsOpen(m.group) {
		return
	}
	if r, ok := m.sm.Expiry(h.engine.StatusOf(m.group).LogTime); ok {
		m.submitOwn(r, requests)
	}
}
