package node

import "github.com/tidelock-raft/tidelock/core"

// compactEvery is the time between two searches for machines that need a compaction, in ns.
const compactEvery core.Instant = 200e6

// upkeep is what the handler knows of the memory that a machine has to free.
type upkeep struct {
	isShort   bool // Node.Reclaim was called since the last step
	isWaiting bool // the last step could not continue
}

// Reclaim makes a replica free memory that its state does not need. A snapshot that is being
// written goes on without pauses, or is given up if another is replacing the state. The machine
// frees more than it does by itself; see session.Contract.Reclaimer. Reclaim does not block.
func (n *Node) Reclaim(g core.GroupID) {
	if n.mailbox.post(func() { n.handler.Reclaim(g) }) {
		n.notify()
	}
}

// Reclaim is Node.Reclaim for the goroutine of the handler.
func (h *Handler) Reclaim(g core.GroupID) {
	if i, isOpen := h.machineAt(g); isOpen {
		h.machines[i].reclaim()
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
	m.upkeep.isShort = m.contract.Reclaimer != nil
	m.compact()
}

// compact continues the compactions and the braked replicas that wait for what is no event, such as
// the end of a view.
func (h *Handler) compact() {
	if h.now < h.compactAt {
		return
	}
	h.compactAt = h.now + compactEvery
	for _, m := range h.machines {
		m.upkeep.isWaiting = false
		m.compact()
		m.resume()
	}
}

// compact lets the machine take one step to free memory, if it needs to. Steps and batches take
// turns: each begins the next step when it ends.
func (m *machine) compact() {
	h, c, isShort := m.handler, m.contract.Compactor, m.upkeep.isShort
	isDue := c != nil && !m.upkeep.isWaiting && c.NeedsCompaction()
	// A job that follows a batch would write the state while done reads its digest.
	if !isDue && !isShort || m.busy || m.freezing > 0 || m.drained != nil || h.err != nil {
		return
	}
	m.upkeep.isShort = false
	m.freezing++
	h.workers.Go(Worker{Kind: WorkerApply, Group: m.group}, func() func() {
		if isShort && !m.failed {
			m.contract.Reclaimer.Reclaim()
		}
		canContinue := c != nil && !m.failed && c.NeedsCompaction() && c.Compact()
		m.countMemory()
		return func() {
			m.freezing--
			m.upkeep.isWaiting = !canContinue
			m.compact()
		}
	})
}
