package space

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// A short command may store, allocate or return far more than its length, and a leader admits many
// before the first has run. So unless all members have plenty of memory, every call gets a bound.
// With the limit L of a member, the bound lets its memory in use reach:
//
//	7L/10   by growth; that is above the ceiling at which the leader refuses it
//	3L/4    by growth that the script has exempted
//	9L/10   while a call runs, and by the results that are kept
//
// A member that has less room than a majority lets all growth reach 17L/20. It is spent at 3L/4.
const (
	// maxSharers is the number of machines that are taken to begin a burst in the same round.
	maxSharers = 4
	// resultShare: results have at most this fraction of the limit. With their replies, they then fit
	// the budget of the clients.
	resultShare = 16
)

// burstBound returns the bound for a call, or nil if the members have plenty of memory. The bound
// is shared, and must not be changed. v may be nil.
func (v *memoryView) burstBound(c *Command) *session.Bound {
	if v == nil {
		return nil
	}
	t := v.groups[c.Group]
	if t == nil || t.machine.Measured == nil {
		return nil
	}
	// A machine gets only its share of the room, unless Admit has let it have more.
	expected := t.admitted.recent(v.round) + t.backlog
	if t.bound != nil && expected <= t.boundFor {
		return t.bound
	}
	t.bound, t.boundFor = nil, 2*expected
	spare := map[core.NodeID]int64{}
	for i := range t.members {
		if r := v.rooms[t.members[i].ID]; r != nil {
			spare[t.members[i].ID] = r.ceiling(keeps, 0) - r.used
		}
	}
	agreed := t.agreed(spare)
	for i := range t.members {
		m := &t.members[i]
		if r := v.rooms[m.ID]; r != nil && !t.isReleased(m.ID) {
			isOutvoted := (spare[m.ID] < agreed || !isVoter(m)) && !v.hasVeto(t, m.ID)
			t.bound = tighter(t.bound, v.boundIn(r, t, briefRefusal(c, m.ID), isOutvoted))
		}
	}
	return t.bound
}

// pausesWork reports whether a command is a step that has to wait for the next round, because its
// machine has used half of its share. A step that met the bound would end the work. v may be nil.
func (v *memoryView) pausesWork(c *Command) bool {
	if m := c.Machine.Worker; m == nil || !c.IsFire || !m.IsWorking() {
		return false
	}
	b := v.burstBound(c)
	if b == nil {
		return false
	}
	t := v.groups[c.Group]
	size, _ := t.machine.Measured.Size()
	return 2*(size+t.machine.Measured.EventBytes()-t.size) > b.Memory.Exempt-t.size
}

// boundIn returns the bound that the room of one member gives to a machine.
func (v *memoryView) boundIn(
	r *memoryRoom, t *tenant, refusal *core.Failure, isOutvoted bool,
) *session.Bound {
	active := int64(max(v.active, 1))
	sharers := min(int64(len(v.groups)), max(active, maxSharers))
	room := max(r.ceiling(keeps, 0)-r.used, 0)
	size := t.size + min(max(room/sharers, t.boundFor), room)
	if isOutvoted {
		room = max(r.fullAt()-r.used, 0)
		size = t.size + min(max(room/min(active, maxSharers), t.boundFor, inMemory(t.refused)), room)
	}
	// Old versions of rows take room too, but Admit keeps them below the same ceiling.
	free := max(r.limit*9/10-max(r.used, min(r.peak, r.ceiling(keeps, 0))), 0)
	return &session.Bound{Bytes: size, Refusal: *refusal, Memory: session.MemoryBound{
		Exempt:  max(size, t.size+(r.limit*3/4-r.used)/sharers),
		Peak:    max(t.size+t.kept+free/min(active, maxSharers), 1),
		Results: r.limit / resultShare,
	}}
}

// tighter returns a bound with the lesser of each limit, and the refusal of the lesser size. Either
// argument may be nil.
func tighter(a, b *session.Bound) *session.Bound {
	if a == nil || b == nil {
		return cmp.Or(a, b)
	}
	if b.Bytes < a.Bytes {
		a, b = b, a
	}
	both, other := *a, b.Memory
	if m := &both.Memory; m.Peak == 0 {
		*m = other
	} else if other.Peak != 0 {
		m.Exempt, m.Peak = min(m.Exempt, other.Exempt), min(m.Peak, other.Peak)
		m.Results = min(m.Results, other.Results)
	}
	return &both
}
