package node

import "github.com/tidelock-raft/tidelock/core"

// Reclaim makes a replica free memory that its state does not need. A snapshot that is being
// written goes on without pauses, or is given up if another is replacing the state. The machine
// frees old versions of its rows, which otherwise only commands do. Reclaim does not block.
func (n *Node) Reclaim(g core.GroupID) {
	reclaim := func() {
		if i, isOpen := n.handler.machineAt(g); isOpen {
			n.handler.machines[i].reclaim()
		}
	}
	if n.mailbox.post(reclaim) {
		n.notify()
	}
}

func (m *machine) reclaim() {
	h := m.handler
	if h.err != nil || m.drained != nil {
		return
	}
	if m.pace != nil {
		m.pace.hurry()
		if len(m.restoring()) > 0 {
			m.pace.isAbandoned.Store(true)
		}
	}
	r := m.contract.Reclaimer
	// A job that follows a batch would write the state while done reads its digest.
	if r == nil || m.busy || m.freezing > 0 {
		return
	}
	m.freezing++
	h.workers.Go(Worker{Kind: WorkerApply, Group: m.group}, func() func() {
		if !m.failed {
			r.Reclaim()
		}
		return func() { m.freezing-- }
	})
}
