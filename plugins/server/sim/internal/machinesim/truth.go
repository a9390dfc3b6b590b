package machinesim

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// learn records the directory of a node, if it is the newest.
func (w *world) learn(d *directory.Directory) {
	before := w.truth
	if d.Index <= before.Index {
		return
	}
	w.truth = d
	for _, old := range before.Groups {
		if d.Group(old.ID) == nil {
			w.Logf("directory %d: group %d is gone", d.Index, old.ID)
			w.learnDrop(old, false)
		}
	}
	for _, g := range d.Groups {
		old := before.Group(g.ID)
		if w.Log != nil && string(directory.Encode(old)) != string(directory.Encode(g)) {
			w.Logf("directory %d: %s", d.Index, directory.Encode(g))
		}
		if l := w.ledger(g.ID); l.size == 0 && isReady(g) {
			l.size = len(g.Replicas)
			voters := l.members.With(core.Voter)
			if len(voters)/2 < g.Wanted/2 && !g.WantedLater && w.recoveries == 0 {
				w.Fail(ruleMajority, "group %d wants %d replicas, and is ready on %v", g.ID, g.Wanted, voters)
			}
		}
		if old != nil {
			w.countChange(old, g)
		}
		if old != nil && !slices.Equal(old.Replicas, g.Replicas) {
			w.checkMoves(before, g)
		}
		if g.State == directory.Dropped {
			w.learnDrop(g, g.MayServe())
		}
	}
}

// learnDrop records that a group is dropped. The request to drop a machine includes the group that
// was being created to replace it.
func (w *world) learnDrop(g *directory.Group, mayServe bool) {
	l := w.ledger(g.ID)
	if old := w.truth.Group(g.Replaces); g.Replaces != 0 && (old == nil || !isLive(old)) {
		l.isCondemned = l.isCondemned || w.ledger(g.Replaces).isCondemned
	}
	l.drops(mayServe)
}

func (w *world) countChange(old, g *directory.Group) {
	w.countIf(created, old.State == directory.Creating && g.State == directory.Ready)
	w.countIf(replaced, old.Replaces != 0 && g.State == directory.Ready)
	w.countIf(givenUp, old.State == directory.Creating && g.State == directory.Dropped)
	w.countIf(dropped, old.State == directory.Ready && g.State == directory.Dropped)
	w.countIf(droppedInMove, old.IsMoving() && g.State == directory.Dropped)
	isSettled := old.IsMoving() && g.State == directory.Ready && !g.IsMoving()
	w.countIf(moved, isSettled && old.From != nil && !slices.Equal(old.From, g.Replicas))
	hasLeft := func(id core.NodeID) bool { return !slices.Contains(g.Replicas, id) }
	kept := slices.DeleteFunc(slices.Clone(old.From), hasLeft)
	w.countIf(movedSeveral, isSettled && len(old.From) > len(kept)+1)
	w.countIf(completed, isSettled && old.Wanted > g.Wanted)
	w.countIf(turnedBack, isSettled && !slices.Equal(old.Replicas, g.Replicas))
	w.countIf(repaired, g.Epoch > old.Epoch && w.truth.HasLost(old.Replicas) && !g.Cancelled)
	w.countIf(adopted, g.Epoch > old.Epoch && g.IsMoving() && g.From == nil)
}

// checkMoves checks ruleMoves for a move that has begun since an earlier directory. A move that
// is stalled or has no majority does not count, because it makes no progress.
func (w *world) checkMoves(before *directory.Directory, g *directory.Group) {
	d, beside := w.truth, map[core.NodeID]int{}
	if g.Small && w.memoryOf(g.ID) > maxSmall {
		w.Fail(ruleMoves, "group %d of %d bytes has a small move", g.ID, w.memoryOf(g.ID))
	}
	for _, other := range d.Groups {
		old := before.Group(other.ID)
		if other == g || old == nil || old.Epoch != other.Epoch || !before.HasMajority(other.From) ||
			!d.HasMajority(other.From) || old.Stalled || other.Stalled || other.Small != g.Small {
			continue
		}
		for _, n := range d.Nodes {
			if !takesPart(g, n.ID) || !takesPart(other, n.ID) {
				continue
			}
			w.count(sideBySide)
			if beside[n.ID]++; !g.Small || beside[n.ID] >= directory.MaxSmallMoves {
				w.Fail(ruleMoves, "node %d is in the move of group %d, and in %d like that of group %d",
					n.ID, g.ID, beside[n.ID], other.ID)
			}
		}
	}
}

func takesPart(g *directory.Group, id core.NodeID) bool {
	return g.From != nil && slices.Contains(g.From, id) != slices.Contains(g.Replicas, id)
}

// checkStrength checks ruleStrength for the next committed membership.
func (l *ledger) checkStrength(next core.Membership) {
	before, after := len(l.members.With(core.Voter)), len(next.With(core.Voter))
	if after < before && after < l.size && l.w.recoveries == 0 {
		l.w.Fail(ruleStrength, "group %d of %d replicas commits %v after %v", l.id, l.size, next,
			l.members)
	}
}
