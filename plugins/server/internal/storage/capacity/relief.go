package capacity

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core/engine"
)

// A disk that is short of room makes machines take snapshots early. What these cost stays in
// proportion to what they gain:
//
//	it frees, or the state has changed by   it is taken
//	a quarter of the snapshot               at once
//	1/lowShare of the snapshot              after a rest, if the room is low
//	less, or an unknown amount              after ever longer rests, if growth is about to be refused
const (
	lowShare = 32
	// A rest lasts minRestRounds, and another round for each restBytes of the snapshot.
	minRestRounds = 10
	restBytes     = 4 << 20
	// Each snapshot that may have been in vain doubles the rest. The gain of a machine that does not
	// know its size, or whose snapshot has failed, cannot be foreseen; maxBlindDoublings bounds those.
	maxDoublings, maxBlindDoublings = 20, 4
	// maxExtraSnapshots bounds the snapshots after a rest that begin in one round.
	maxExtraSnapshots = 4
)

func restRounds(size int64) int { return minRestRounds + int(size/restBytes) }

// relief records the snapshots that a replica was asked for.
type relief struct {
	askedAt int   // the round of the last one
	state   int64 // estimate.state at that time
	inVain  int   // how many in a row may have gained little
}

// reliefOf returns what a replica is to do in this round. extra counts the snapshots that begin
// after a rest.
func (g *Guard) reliefOf(r *replica, extra *int) engine.Relief {
	do := engine.Relief{Group: r.Group, IsShort: g.disk.isShort, Bar: r.Leader != 0 && g.bars(r)}
	past := &r.relief
	hasRested := func(doublings int) bool {
		return g.round-past.askedAt >= restRounds(r.next.size)<<doublings
	}
	if r.HasFailed && hasRested(0) && g.disk.Free >= g.disk.snapshotRoom(r.next.size) {
		do.Snapshot, past.askedAt = true, g.round
	}
	if !r.isShortOfDisk() || r.LogBytes == 0 {
		return do
	}
	switch need := g.needOf(r); {
	case need == urgent:
		do.Snapshot, past.inVain = true, 0
	case need == needless || *extra == maxExtraSnapshots:
	case need == useful && hasRested(0):
		do.Snapshot, past.inVain = true, 0
		*extra++
	case need == doubtful && hasRested(past.inVain),
		need == blind && hasRested(min(past.inVain, maxBlindDoublings)):
		do.Snapshot, past.inVain = true, min(past.inVain+1, maxDoublings)
		*extra++
	}
	if e := &r.next; do.Snapshot {
		past.askedAt, past.state = g.round, e.state
		e.stale, e.stateAsked = 0, cmp.Or(e.stateAsked, e.state)
	}
	do.Checkpoint = r.LogBytes >= g.disk.Unit()/4 || do.Snapshot || g.round%minRestRounds == 0
	return do
}

// need is how much a replica needs a snapshot.
type need int

const (
	needless need = iota
	doubtful      // it is known to gain little
	blind         // its gain is unknown
	useful
	urgent
)

// needOf returns the need of a replica that has entries after its snapshot, and a member that is
// short of room.
func (g *Guard) needOf(r *replica) need {
	own, e := &g.disk, &r.next
	hasDrifted := e.drift() >= max(e.stateThen/4, own.Unit()) // short commands may do that
	freesMuch := own.isShort && r.LogBytes >= max(r.SnapshotBytes/4, own.Unit()/4)
	// Timers and answers are refused earlier than commands, until a snapshot shows the size.
	soonRefuses := r.isAnyDisk(func(d *Disk) bool {
		return d.Free-2*e.unsaved < d.needs(grows, e.size)+d.Unit()
	})
	isLow := soonRefuses || own.isShort && own.Free < low.Of(own.Reserve)+g.sum.largest
	leastGain := max(r.SnapshotBytes/lowShare, 1)
	if r.HasFailed || r.Attempted > 0 {
		switch {
		case !hasDrifted && !freesMuch && !isLow:
			return needless
		case r.relief.state-e.state >= leastGain: // the snapshot may fit now
			return useful
		}
		return blind
	}
	soonWaits := r.isAnyDisk(func(d *Disk) bool {
		return d.isPressed(e.size, r.LogBytes, 2*worthFreeing.Of(d.Reserve))
	})
	switch {
	case hasDrifted || freesMuch || soonWaits:
		return urgent
	case isLow && max(r.LogBytes, e.drift()) >= leastGain:
		return useful
	case !soonRefuses:
		return needless
	case !r.IsGrowing:
		return blind
	}
	return doubtful
}
