package capacity

import (
	"math"

	"github.com/tidelock-raft/tidelock/core"
)

// rowBytes is the memory that a command is expected to need beyond its data.
const rowBytes = 256

// inMemory returns the memory that n bytes are expected to need once they are stored.
func inMemory(n int64) int64 { return n + n/4 + rowBytes }

// leastMemory returns the memory that a command of this length needs if its data is stored.
func (r *replica) leastMemory(length int) int64 {
	if !r.IsMeasured { // it holds its state, and the encoding of that
		return inMemory(int64(length)) * 2 * (1 + goCopies)
	}
	return inMemory(int64(length))
}

// admitToMemory returns the expected growth by the command, or why there is no memory for it.
func (a admission) admitToMemory() (growth int64, _ *core.Failure) {
	r, c := a.r, a.c
	switch {
	case !a.countsMemory:
		return 0, nil
	case r == nil && a.isAnyNode(isShortOfMemory):
		return 0, busy()
	case r == nil:
		return inMemory(int64(c.Bytes)), nil
	case r.isExcluded && a.memory.isOverLimit(r.byBound.bytes):
		return 0, busy() // it gives up the lead, and neither a bound nor the brake would protect it
	}
	least := r.leastMemory(c.Bytes)
	growth = least
	if m := c.Machine.Measured; m != nil { // the newest entries may have needed more
		_, _, _, perEntry := m.MemoryUse()
		growth = max(least, perEntry+perEntry/4)
	}
	want := memoryDemand{grows, least, least, a.stored.recent(a.round), 0}
	if r.stored.recent(a.round) > 0 { // its first command corrects an estimate that is too high
		want.expected = growth
	}
	full, isLasting := a.lackOfMemory(r, want)
	if full == nil {
		return growth, nil
	}
	switch c.expectedEffect(c.Machine.Forecaster != nil) {
	case keeps:
		want.effect, want.leeway = keeps, c.leeway()
		if full, isLasting = a.lackOfMemory(r, want); full == nil {
			return growth, nil
		}
	case shrinks:
		if r.stored.try(a.round, growth, full.memory.trialBytes()) {
			return growth, nil
		}
		isLasting = false
	}
	if !isLasting {
		return 0, busy()
	}
	r.forMemory = refusal{a.round, least, r.size}
	return 0, memoryRefusal(c, r, full)
}

// leeway returns how far a short command may go from Steady toward burst, from 0 to 1, if its
// machine does not tell its deletions. A shorter command gets more. A deletion is shorter than the
// write of its key, so it still passes when such writes have reached their ceiling.
func (c *Command) leeway() float64 {
	if c.Machine.Forecaster != nil {
		return 0
	}
	return 1 - math.Sqrt(float64(len(c.Data))/maxUnknownBytes)
}

// memoryDemand is what a command asks of the memory of each member. Numbers are bytes.
type memoryDemand struct {
	effect            effect
	least             int64 // must fit beside what stays in use
	expected, pending int64 // must fit beside what passes, too; pending is not in the reports yet
	leeway            float64
}

// peakOn returns the use that a member may reach with the command.
func (want *memoryDemand) peakOn(m *memory) int64 {
	return m.peak + want.pending*m.leaders + want.expected
}

// lackOfMemory returns the member because of whose memory a leader must refuse a demand, or nil.
// The lack is lasting unless it comes from what passes by itself, or is pending.
func (g *Guard) lackOfMemory(r *replica, want memoryDemand) (full *member, isLasting bool) {
	if g.fitsEveryMember(r, &want) {
		return nil, false
	}
	lacks := func(m *member) bool {
		return m.memory != nil && m.memory.used+want.least > g.ceiling(r, &want, m.memory)
	}
	if full = r.refuser(lacks, r.hasMemoryVeto); full != nil {
		return full, true
	}
	if full = r.refuser(func(m *member) bool {
		return lacks(m) || m.memory != nil && want.peakOn(m.memory) > g.ceiling(r, &want, m.memory)
	}, r.hasMemoryVeto); full != nil || want.pending == 0 {
		return full, false
	}
	for i := range r.members {
		m := &r.members[i]
		if m.memory != nil && !m.isExcluded && want.peakOn(m.memory) > burst.Of(m.memory.limit) {
			return m, false // until the leader sees whether the member is over its limit
		}
	}
	return nil, false
}

// fitsEveryMember reports whether a demand reaches no ceiling. A leader asks twice for each
// command, so this usual case takes a single pass over the members.
func (g *Guard) fitsEveryMember(r *replica, want *memoryDemand) bool {
	for i := range r.members {
		m := r.members[i].memory
		if m != nil && max(m.used+want.least, want.peakOn(m)) > g.ceiling(r, want, m) {
			return false
		}
	}
	return true
}

// lastingLack returns the member because of whose memory a machine cannot grow by n bytes, or nil.
func (g *Guard) lastingLack(r *replica, n int64) *member {
	if full, isLasting := g.lackOfMemory(r, memoryDemand{effect: grows, least: n}); isLasting {
		return full
	}
	return nil
}

// ceiling returns the use of a member up to which a demand is admitted.
func (g *Guard) ceiling(r *replica, want *memoryDemand, m *memory) int64 {
	bytes := m.ceiling(want.effect, r.footprint())
	if want.effect == grows && r.refusedMemory(g.round) > 0 {
		return bytes - Resume.Of(m.limit)
	}
	if want.leeway == 0 {
		return bytes
	}
	return bytes + int64(want.leeway*float64((burst-Steady).Of(m.limit)))
}

// hasMemoryVeto reports whether the ceilings of a member hold whatever the others have.
func (r *replica) hasMemoryVeto(m *member) bool {
	return m.memory.isOverLimit(0) && !m.isExcluded
}

// refusedMemory returns the memory that a command was recently refused, unless the machine has
// shrunk since.
func (r *replica) refusedMemory(round int) int64 {
	if r.size < r.forMemory.size {
		return 0
	}
	return r.forMemory.recent(round)
}
