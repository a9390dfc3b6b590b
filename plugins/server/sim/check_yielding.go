package sim

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

const (
	// slowWrite is the shortest write that can make a commit wait 100 ms: an entry waits for at most
	// two, and clocks drift.
	slowWrite = 40 * Millisecond
	// minYield is ten minutes on a clock that runs fast.
	minYield = 9 * Minute
)

// yieldingChecker checks the priority that hosts announce. Only a host that has led with a slow
// disk ranks itself below all others, and it keeps that rank for ten minutes.
type yieldingChecker struct {
	Bystander
	s     *oracle
	hosts map[core.NodeID]yielding // in this incarnation
}

type yielding struct {
	slowAt core.Instant // its first slow write as a leader; zero: none
	yields bool
}

func newYieldingChecker(s *oracle) Observer {
	return &yieldingChecker{s: s, hosts: map[core.NodeID]yielding{}}
}

// Started implements Observer.
func (c *yieldingChecker) Started(h *Host) { delete(c.hosts, h.ID) }

// Writing implements Observer.
func (c *yieldingChecker) Writing(h *Host, _ []core.Update) {
	isSlow := h.jobTakes >= slowWrite || h.stalled >= c.s.w.now-h.jobTakes
	if isSlow && c.hosts[h.ID].slowAt == 0 && c.s.lastStatus(h).Role == "leader" {
		c.hosts[h.ID] = yielding{slowAt: c.s.w.now}
	}
}

// Sent implements Observer.
func (c *yieldingChecker) Sent(h *Host, m *core.Message) {
	if m.Kind != core.MsgAppendReply || m.Token == math.MaxUint64 { // that is, barred
		return
	}
	y, yields := c.hosts[h.ID], m.Token > raft.MaxPriority
	switch since := c.s.w.now - y.slowAt; {
	case yields && y.slowAt == 0:
		c.s.w.Fail("slow leader", "host %d yields, and has never led with a slow disk", h.ID)
	case y.yields && !yields && since < minYield:
		c.s.w.Fail("slow leader", "host %d wants to lead again %.1f s after its disk became slow",
			h.ID, seconds(since))
	}
	y.yields, h.yields = yields, yields
	c.hosts[h.ID] = y
}
