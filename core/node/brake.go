package node

import (
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// countMemory updates the memory that the machines of the node hold together. It is called by the
// goroutine that may change the state.
func (m *machine) countMemory() {
	if m.contract.Measured == nil || m.handler.config.Allowance == nil {
		return
	}
	if held, _, _, _ := m.contract.Measured.MemoryUse(); held != m.held.Load() {
		m.handler.held.Add(held - m.held.Swap(held))
	}
}

// allowance returns how many commands the machine may apply before it has to ask again.
func (m *machine) allowance() int {
	h := m.handler
	if h.config.Allowance == nil {
		return math.MaxInt
	}
	return h.config.Allowance(m.group, m.held.Load(), h.held.Load())
}

// brake gives the gathered tasks back to the engine, after a batch that has ended for lack of
// memory. A snapshot that is to be restored stays, with the tasks after it.
func (m *machine) brake() {
	h := m.handler
	n := slices.IndexFunc(m.gathering, func(t engine.Work) bool { return t.Restore != nil })
	if n < 0 || m.drained != nil {
		n = len(m.gathering)
	}
	rest := m.gathering[:n]
	if m.drained != nil {
		m.failTasks(rest)
	} else {
		for i := range rest {
			m.countQueries(-int64(len(rest[i].Queries)), -dataBytes(rest[i].Queries))
			if n < len(m.gathering) { // the snapshot replaces their results
				failCalls(rest[i].Calls)
			}
		}
		h.engine.Brake(engine.Applied{Group: m.group, Restores: m.restores, Index: m.at.Index}, rest)
		m.isBraked = true
	}
	m.gathering = slices.Delete(m.gathering, 0, n)
}

// resume lets a braked replica continue if the node has memory again.
func (m *machine) resume() {
	if m.isBraked && m.allowance() > 0 {
		m.isBraked = false
		m.handler.engine.Resume(m.group)
	}
}

// failCalls tells the callers on this node that the outcome of their commands is unknown.
func failCalls(calls []engine.Call) {
	for _, c := range calls {
		if c.Caller != nil {
			c.Caller.Replied(c.Token, core.Reply{Err: core.ErrUnknownOutcome})
		}
	}
}
