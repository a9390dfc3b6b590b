package capacity

import (
	"cmp"
	"sort"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// A short command may store, allocate or return far more than its length, and a leader admits many
// before the first has run. So unless all members have plenty of room, every call gets a bound.
const (
	// maxHeadroom is the room, in bytes, from which the disks give no bound.
	maxHeadroom = 256 << 20
	// maxSharers is the number of machines that are taken to begin a burst in the same round.
	maxSharers = 4
)

// roundBounds has the bounds of a replica in one round. They are shared, and must not be changed.
type roundBounds struct {
	disk    *session.Bound
	hasDisk bool // disk was computed

	memory    *session.Bound // nil: there is none yet
	memoryFor int64          // the expected growth that it allows

	// size is that of the machine at the first deferred command. The reports show later growth only
	// in the next round.
	size    int64
	hasSize bool
}

// shares counts how the room of the disks is divided among machines in a round.
type shares struct {
	asked, askedBefore int64 // the machines that have asked in this round, and in the one before
	given              int64 // the bytes that they got for calls which were refused
}

// deferredBound returns a bound that leaves timers and answers all the room that there is, or nil
// if that is plenty.
func (a admission) deferredBound() *session.Bound {
	tooMuch, f := leastRefused(func(n int64) *core.Failure { return a.lacks(n, true) })
	if f == nil {
		return nil
	}
	b := &a.r.bounds
	if !b.hasSize {
		b.size, b.hasSize = a.c.currentSize(), true
	}
	if tooMuch == 0 {
		return &session.Bound{Refusal: *f}
	}
	return &session.Bound{Bytes: b.size + tooMuch - 1, Refusal: *f}
}

// diskBound returns a bound that keeps a short call which stores much out of the room for a
// snapshot, or nil if the disks have plenty. The growth that the log shows is left to admit.
func (a admission) diskBound() *session.Bound {
	r := a.r
	if !a.countsDisks || !r.IsGrowing {
		return nil
	}
	if !r.bounds.hasDisk {
		r.bounds.hasDisk = true
		margin := int64(maxHeadroom / 4)
		for d := range r.disks() {
			margin = min(margin, overshoot.Of(d.Reserve))
		}
		room, f := leastRefused(func(n int64) *core.Failure { return a.lacksDisk(n-margin, true) })
		if f != nil {
			room = min(room, a.share(room, margin))
			r.bounds.disk = &session.Bound{Bytes: r.Size + r.Events + room, Refusal: *f}
		}
	}
	if r.bounds.disk == nil {
		return nil
	}
	b := *r.bounds.disk
	b.Bytes += 2 * r.logged.recent(a.round) // the state counts more for a row than its entry has
	return &b
}

// share returns the part of its room that a machine gets in one round, while others may fill the
// same disks. Growth takes space twice, in the old snapshot and in the new one, but only one
// machine needs the second space at a time. So each of n machines gets 2/(n+1) of the room, and
// what the others have not saved yet takes half its size from the room. If more than n ask, the
// later ones get their part in the next round. A call that was refused gets more, if that is left.
func (a admission) share(room, margin int64) int64 {
	s, unsaved, refused := &a.shares, a.r.next.unsaved, a.r.byBound.bytes
	sharers := min(int64(len(a.replicas)), max(int64(a.sum.changing), s.askedBefore, maxSharers))
	others := a.sum.unsaved - unsaved
	left := room - others/2
	bytes := max(left*2/(sharers+1), min(refused, left-s.given/2))
	if s.asked++; s.asked > sharers {
		bytes = 0
	}
	s.given += max(min(bytes, refused), 0)
	// The margin, unless both have grown. Snapshots must still fit if all take theirs.
	least := (margin - min(unsaved, others)) / max(s.askedBefore/2, 1)
	return max(bytes, least, margin/8)
}

// leastRefused returns the least growth that lacks refuses, and that refusal. The refusal is nil if
// maxHeadroom fits.
func leastRefused(lacks func(n int64) *core.Failure) (int64, *core.Failure) {
	f := lacks(maxHeadroom)
	if f == nil {
		return 0, nil
	}
	least := sort.Search(maxHeadroom, func(n int) bool {
		lack := lacks(int64(n))
		f = cmp.Or(lack, f)
		return lack != nil
	})
	return int64(least), f
}

// memoryBound returns the bound that the memory of the members gives to a call, or nil if they have
// plenty.
func (a admission) memoryBound() *session.Bound {
	r, b := a.r, &a.r.bounds
	if !r.IsMeasured {
		return nil
	}
	// A machine gets only its share of the room, unless admit has let it have more.
	expected := r.stored.recent(a.round) + r.backlog
	if b.memory != nil && expected <= b.memoryFor {
		return b.memory
	}
	b.memory, b.memoryFor = nil, 2*expected
	spare := func(m *member) int64 {
		if m.memory == nil {
			return anyAmount
		}
		return m.caughtUp.below(Steady)
	}
	agreed := r.agreed(spare)
	for i := range r.members {
		if m := &r.members[i]; m.memory != nil && !m.isExcluded {
			isOutvoted := (spare(m) < agreed || !m.isVoter()) && !r.hasMemoryVeto(m)
			b.memory = tighter(b.memory, a.boundOf(m, isOutvoted))
		}
	}
	return b.memory
}

// boundOf returns the bound that the memory of one member gives to the machine. The bound lets the
// use of the member reach:
//
//	Steady  by growth, or burst if the member is outvoted
//	Stall   by growth that the script has exempted
//	Peak    while a call runs, and by the results that are kept
func (a admission) boundOf(of *member, isOutvoted bool) *session.Bound {
	r, m := a.r, &of.caughtUp
	active := int64(max(a.sum.active, 1))
	sharers, running := min(int64(len(a.replicas)), max(active, maxSharers)), min(active, maxSharers)
	room := max(m.below(Steady), 0)
	growth := min(max(room/sharers, r.bounds.memoryFor), room)
	if isOutvoted {
		room = max(m.below(burst), 0)
		growth = min(max(room/running, r.bounds.memoryFor, inMemory(r.byBound.bytes)), room)
	}
	// Old versions of rows take room too, but admit keeps them below Steady.
	free := max(Peak.Of(m.limit)-max(m.used, min(m.peak, Steady.Of(m.limit))), 0)
	return &session.Bound{
		Bytes: r.size + growth, Refusal: *briefMemoryRefusal(a.c, of),
		Memory: session.MemoryBound{
			Exempt:  r.size + max(growth, m.below(Stall)/sharers),
			Peak:    max(r.size+r.kept()+free/running, 1),
			Results: result.Of(m.limit),
		},
	}
}

// pausesWork reports whether the command is a step of a conversion or a build that has to wait for
// the next round, because its machine has used half of its share. A step that met the bound would
// end the work.
func (a admission) pausesWork() bool {
	if m := a.c.Machine.Worker; m == nil || !a.c.IsFire || !m.IsWorking() {
		return false
	}
	b := a.memoryBound()
	return b != nil && 2*(a.c.currentSize()-a.r.size) > b.Memory.Exempt-a.r.size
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
