package space

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core/engine"
)

// A disk that is short of room makes machines take snapshots early. What these cost stays in
// proportion to what they gain:
//
//	it frees, or the state has changed by   it is taken
//	a quarter of the snapshot               at once
//	1/lowShare of it                        after a rest, if the room is low
//	less, or an unknown amount              after ever longer rests, if growth is about to be refused
const (
	lowShare = 32
	// A rest lasts minPauseRounds, and another round for each pauseBytes of the snapshot.
	minPauseRounds = 10
	pauseBytes     = 4 << 20
	// Each snapshot that may have been in vain doubles the rest. The gain of a machine that does not
	// know its size, or whose snapshot has failed, cannot be foreseen; maxBlindDoublings bounds those.
	maxDoublings, maxBlindDoublings = 20, 4
	// maxExtraSnapshots bounds the snapshots after a rest that begin in one round.
	maxExtraSnapshots = 4
)

func restRounds(size int64) int { return minPauseRounds + int(size/pauseBytes) }

// reliefs returns what each replica is to do in this round.
func (k *Keeper) reliefs(
	v *view, mv *memoryView, own *room, uses []engine.DiskUse,
) []engine.Relief {
	list, extra := make([]engine.Relief, len(uses)), 0
	for i := range uses {
		u, g, r := &uses[i], v.groups[uses[i].Group], &list[i]
		isShort := v.isShort(g)
		if m := g.machine.Growing; m != nil && (isShort || g.isWatched) {
			m.WatchGrowth(isShort || mv.groups[u.Group].isShort)
		}
		g.isWatched = isShort
		*r = engine.Relief{Group: u.Group, IsShort: own.isShort, Bar: u.Leader != 0 && v.bars(g)}
		isRested := k.round-g.snapshotAt >= restRounds(g.size)
		if u.HasFailed && isRested && own.free >= own.snapshotRoom(g.size) {
			r.Snapshot, g.snapshotAt = true, k.round
		}
		if !isShort || u.LogBytes == 0 {
			continue
		}
		switch need := k.needOf(v, own, u); {
		case need == urgent:
			r.Snapshot, g.inVain = true, 0
		case need == needless || r.Snapshot || extra == maxExtraSnapshots:
		case need == useful && isRested:
			r.Snapshot, g.inVain, extra = true, 0, extra+1
		case need == doubtful && k.round-g.snapshotAt >= restRounds(g.size)<<g.inVain,
			need == blind && k.round-g.snapshotAt >= restRounds(g.size)<<min(g.inVain, maxBlindDoublings):
			r.Snapshot, g.inVain, extra = true, min(g.inVain+1, maxDoublings), extra+1
		}
		if r.Snapshot {
			g.snapshotAt, g.stateTried = k.round, g.state
			g.stale, g.stateAsked = 0, cmp.Or(g.stateAsked, g.state)
		}
		r.Checkpoint = u.LogBytes >= own.unit()/4 || r.Snapshot || k.round%minPauseRounds == 0
	}
	return list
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
func (k *Keeper) needOf(v *view, own *room, u *engine.DiskUse) need {
	g := v.groups[u.Group]
	hasDrifted, isRefusing := g.hasDrifted(own.unit()), v.isLow(g)
	isWorth := hasDrifted || own.isShort && u.LogBytes >= max(u.SnapshotBytes/4, own.unit()/4)
	isLow := isRefusing || own.isShort && own.free < 3*own.reserve/2+k.largest
	least := max(u.SnapshotBytes/lowShare, 1)
	if u.HasFailed || k.config.Snapshots.leastSize(u.Group) > 0 {
		switch {
		case !isWorth && !isLow:
			return needless
		case g.stateTried-g.state >= least: // it may fit now
			return useful
		}
		return blind
	}
	switch {
	case isWorth || v.isPressed(g, u.LogBytes, 2*own.worthFreeing()):
		return urgent
	case isLow && max(u.LogBytes, g.drift()) >= least:
		return useful
	case !isRefusing:
		return needless
	case g.machine.Growing == nil:
		return blind
	}
	return doubtful
}
