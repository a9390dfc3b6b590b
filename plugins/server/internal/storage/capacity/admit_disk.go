package capacity

import "github.com/tidelock-raft/tidelock/core"

const (
	// waitRounds is how long commands are told to try again while compacting may still make room.
	waitRounds = 10
	// holdRounds is how long commands wait for a snapshot that does not come, plus a round for each
	// restBytes of the machine. They may be the deletions without which the snapshot does not fit.
	holdRounds = 30
	// youngRounds is how long the members of a new group may be others than its replica knows.
	youngRounds = 3
)

// demand is what a command asks of each disk.
type demand struct {
	effect effect
	size   int64 // of the snapshot afterwards
	bytes  int64 // that it adds to the log, with all that the reports do not show yet
}

// admitToDisks returns why the disks have no room for the command, or nil.
func (a admission) admitToDisks() *core.Failure {
	r, n := a.r, a.c.entryBytes()
	if !a.countsDisks {
		return nil
	}
	if r == nil {
		return busy()
	}
	want := demand{
		grows, r.snapshotSize(a.round) + r.logged.recent(a.round) + n, a.logged.recent(a.round) + n,
	}
	if a.round < r.openedAt+youngRounds && a.isAnyNode(func(o node) bool {
		return !o.disk.fits(want) && o.disk.binds(want.size)
	}) {
		return busy()
	}
	if full := a.lackOfDisk(r, want); full == nil {
		if want.bytes > n && r.isOverrun(want.bytes) {
			return busy()
		}
		r.forRoom.end()
		if n >= r.forDisk.bytes {
			r.forDisk = refusal{}
		}
	} else if want.effect = a.c.effectOnDisk(); want.effect == grows || a.lackOfDisk(r, want) != nil {
		return a.refuseDisk(want.effect)
	} else if !r.logged.mayTry(a.round, n, full.disk.Unit()) || a.awaitsSnapshot(want.bytes) {
		return busy()
	} else {
		r.logged.tried.add(a.round, n)
	}
	a.countLog(n)
	return nil
}

// refuseDisk returns the refusal of a command that does not fit now. The refusal is final unless
// the next report or the next snapshot may show room.
func (a admission) refuseDisk(e effect) *core.Failure {
	r, n := a.r, a.c.entryBytes()
	size, waited := r.snapshotSize(a.round), r.forRoom.rounds(a.round)
	asReported := demand{e, size + n, n}
	full := a.lackOfDisk(r, asReported)
	atBest := r.afterSnapshot(e, size-r.next.size+n, n)
	if full == nil || waited < waitRounds && a.lackOfDisk(r, atBest) == nil {
		return busy()
	}
	r.forDisk = refusal{round: a.round, bytes: n}
	if a.bars(r) { // the next leader has room
		return busy()
	}
	return diskRefusal(a.c, r, full, asReported)
}

// afterSnapshot returns the demand for growth and for an entry of n bytes, once a snapshot has
// freed all that it can.
func (r *replica) afterSnapshot(e effect, growth, n int64) demand {
	return demand{e, r.next.least + growth, n - max(r.fileBytes()-r.next.least, 0)}
}

// lacksDisk returns a refusal if the disks have no room for growth by n bytes, and waiting will not
// change that.
func (a admission) lacksDisk(n int64, isDeferred bool) *core.Failure {
	r := a.r
	if !a.countsDisks || a.bars(r) { // the next leader has room
		return nil
	}
	if isDeferred { // the log does not show their growth
		n += r.next.unsaved
	}
	full := a.lackOfDisk(r, demand{grows, r.snapshotSize(a.round) + n, n})
	wasRefused := r.forDisk.recent(a.round) > 0
	if full == nil || !wasRefused && a.lackOfDisk(r, r.afterSnapshot(grows, n, n)) == nil {
		return nil
	}
	return briefDiskRefusal(a.c, full)
}

// countLog counts bytes that an admitted command adds to the log.
func (a admission) countLog(n int64) {
	if a.countsDisks {
		a.r.logged.add(a.round, n)
		a.logged.add(a.round, n)
	}
}

// lackOfDisk returns the member because of whose disk a leader must refuse a demand, or nil.
func (g *Guard) lackOfDisk(r *replica, want demand) *member {
	lacks := func(m *member) bool { return !m.disk.fits(want) }
	return r.refuser(lacks, func(m *member) bool {
		switch {
		case m.isSelf && g.disk.freeAfter(want.bytes)-g.disk.Passing < g.disk.floor(want.bytes):
			return true // unlike a follower, a leader cannot decline the entry
		case m.isSelf && !m.isExcluded && !g.mayOutvoteSelf(r, want):
			return true
		}
		binds := want.effect > shrinks && m.disk.binds(want.size)
		return binds && m.disk.isOverLimit(r.next.size) && !m.isExcluded
	})
}

// mayOutvoteSelf reports whether this node stores a command for which only the others have room. It
// does so until it is over its limit, and excluded.
func (g *Guard) mayOutvoteSelf(r *replica, want demand) bool {
	return !g.disk.isSmall(r.next.size) && g.disk.fits(demand{shrinks, 0, want.bytes})
}

// bars reports whether this node must leave the lead to the others, because they can accept
// commands that it would have to refuse, or one that it has recently refused.
func (g *Guard) bars(r *replica) bool {
	own, n := g.self.disk, max(r.forDisk.recent(g.round), r.byBound.bytes)
	for _, want := range [...]demand{
		{shrinks, 0, 0}, {grows, r.next.size, 0}, {grows, r.snapshotSize(g.round) + n, n},
	} {
		if own.fits(want) || g.mayOutvoteSelf(r, want) {
			continue
		}
		// A follower may not hear the others, so silence does not count.
		if r.isMajority(func(m *member) bool { return !m.isStalled && m.disk.fits(want) }) {
			return true
		}
	}
	return false
}

// isOverrun reports whether so many bytes of entries could take a member far beyond its limit,
// before the leader sees that.
func (r *replica) isOverrun(written int64) bool {
	size := r.next.size + written
	return r.isAnyDisk(func(d *Disk) bool {
		return d.Free >= d.snapshotRoom(r.next.size) && !d.isSmall(size) &&
			d.freeAfter(written) < d.snapshotRoom(size)-segments.Of(d.Reserve)
	})
}

// awaitsSnapshot reports whether a command that does not grow the state has to wait for a snapshot.
// Its entry takes space until then, and if such entries took the room of the snapshot, nothing
// could free them. A snapshot that has failed has no such room, and may need the deletions.
func (a admission) awaitsSnapshot(written int64) bool {
	r := a.r
	log := r.LogBytes + r.logged.recent(a.round)
	isPressed := !r.HasFailed &&
		r.isAnyDisk(func(d *Disk) bool { return d.isPressed(r.next.size, log, written) })
	if !isPressed || r.LogBytes < r.waitingLog { // or a snapshot has been taken since
		r.forSnapshot.end()
	}
	r.waitingLog = r.LogBytes
	return isPressed && r.forSnapshot.rounds(a.round) < r.patience()
}

// awaitsSize reports whether a growing call has to wait for a snapshot, which will show whether the
// growth since the last one has used up the room.
func (a admission) awaitsSize() bool {
	r := a.r
	if r.next.unsaved == 0 || a.lacksDisk(0, true) == nil { // the first saves a look at all disks
		r.forSize.end()
		return false
	}
	return r.forSize.rounds(a.round) < r.patience() && a.c.effectOnDisk() == grows
}

// patience returns the rounds for which commands wait for a snapshot that does not come.
func (r *replica) patience() int { return holdRounds + int(r.next.size/restBytes) }
