package raft

import "github.com/tidelock-raft/tidelock/core"

// A leader applies and answers only what is on its own disk, so a slow disk there delays every
// command. It needs no measurements from its peers to detect that: an entry that is committed but
// not yet durable here shows that a quorum is faster. It then yields: it has slowPriority for
// Config.YieldTicks, and transferByPriority moves the leadership and keeps it away. The election
// timeout stays the same, because a slow leader is better than none.

const (
	// slowPriority ranks below every Config.Priority. Earlier versions compare it like any other.
	slowPriority = MaxPriority + 1
	// minSamples is the number of entries that a verdict needs, so that one slow write of an idle
	// group moves nothing.
	minSamples = 5
)

// slowDisk is a leader's measurement of its disk. It follows one entry at a time, from its append
// until it is committed and durable, so all entries behind one stalled write count once. A period
// begins with a slow entry, and ends once it has Config.SlowPeriodTicks and minSamples.
//
// Invariant: samples and ticks are zero if slow is.
type slowDisk struct {
	entry       core.Index // the entry that is followed; zero: none
	replicating int        // ticks for which it was not committed
	waiting     int        // ticks for which it was committed and not durable

	samples int // entries of this period
	slow    int // those that were slow
	ticks   int // since the period began
}

// isSlow reports whether the entry has waited for the disk for more than limit ticks, and for more
// than 1.5 times as long as it took to commit. The second condition excludes disks that are equally
// slow: an entry that just misses a write waits for two, and a quorum needs at least one.
func (s *slowDisk) isSlow(limit int) bool {
	return s.waiting > limit && 2*s.waiting > 3*s.replicating
}

// followEntry begins to follow the newest entry, unless an earlier one is still on its way.
func (r *Raft) followEntry() {
	if r.config.SlowWaitTicks == 0 {
		return
	}
	r.countEntry()
	if r.slowDisk.entry == 0 {
		r.slowDisk.entry = r.log.last.Index
	}
}

// countEntry adds the followed entry to the period, once it is committed and durable.
func (r *Raft) countEntry() {
	s := &r.slowDisk
	if s.entry == 0 || s.entry > min(r.commit, r.log.durable) {
		return
	}
	if s.isSlow(r.config.SlowWaitTicks) {
		s.slow++
	}
	if s.slow > 0 {
		s.samples++
	}
	s.entry, s.replicating, s.waiting = 0, 0, 0
}

// tickSlowDisk advances the measurement, and yields if most entries of a period were slow.
func (r *Raft) tickSlowDisk() {
	s := &r.slowDisk
	r.countEntry()
	switch {
	case s.entry > r.commit:
		s.replicating++
	case s.entry != 0:
		s.waiting++
	}
	if s.slow == 0 {
		return
	}
	if s.ticks++; s.ticks < r.config.SlowPeriodTicks || s.samples < minSamples {
		return
	}
	if 2*s.slow > s.samples && r.staying == 0 {
		r.yield()
	}
	s.samples, s.slow, s.ticks = 0, 0, 0
}

// yield gives this replica slowPriority. If it did not have it, the voters that did not take over
// earlier in this term are asked once more.
func (r *Raft) yield() {
	if r.yielding == 0 {
		for i := range r.peers {
			r.peers[i].declined = false
		}
	}
	r.yielding = r.config.YieldTicks
}

// acceptPlacement ends the yielding of a replica that was asked to lead a group of the directory.
// The directory asks it if a move leaves no other voter, and a node of version 0.7 asks it whenever
// it is the wanted leader. After each handover it would be asked again, so the replica does not
// yield for Config.YieldTicks.
func (r *Raft) acceptPlacement() {
	if r.config.Epoch != 0 && r.yielding > 0 {
		r.yielding, r.staying = 0, r.config.YieldTicks
	}
}

// priority returns the rank of this replica as a leader; lower is preferred.
func (r *Raft) priority() uint64 {
	if r.yielding > 0 || r.reluctant {
		return slowPriority
	}
	return uint64(r.config.Priority)
}
