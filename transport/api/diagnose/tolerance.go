package diagnose

import (
	"cmp"
	"math"
	"math/bits"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// maxTried bounds the voters of which all combinations of failures are tried.
const maxTried = 16

// Tolerance returns the number of voters that may fail, whichever they are, before nothing can be
// committed. It is negative if nothing can be committed now. Of two voter sets, the smaller number
// counts. A voter that cannot store entries has failed already; among the others, one that may lead
// must be left with links to a majority.
func (v *View) Tolerance() int { return v.toleranceBy(v.stores) }

// toleranceBy is Tolerance if the voters that do not count have failed already.
func (v *View) toleranceBy(counts func(*Replica) bool) int {
	switch spare := v.spare(counts); {
	case len(v.Voters) == 0:
		return -1
	case v.RemoteLeader != nil:
		return 0 // at least; only the leader knows how many answer it
	case v.Leader == nil:
		return min(spare, -1)
	case spare < 0 && v.spare(func(r *Replica) bool { return counts(r) || v.isBraked(r) }) >= 0:
		return 0
	case spare <= 0:
		return spare
	default:
		return max(min(spare, v.spareByLinks(counts)), 0)
	}
}

// spare returns by how many the voters with a property exceed a majority.
func (v *View) spare(counts func(*Replica) bool) int {
	spare := math.MaxInt
	for _, h := range v.voterSets() {
		n := 0
		for _, r := range h {
			if counts(r) {
				n++
			}
		}
		spare = min(spare, n-h.Majority())
	}
	return spare
}

// worksWithout reports whether a leader and a majority are confirmed among the other members.
// A removed node still votes for its machines, but is about to be stopped.
func (v *View) worksWithout(id core.NodeID) bool {
	return v.Leader != nil && v.Leader.ID != id && v.spare(func(r *Replica) bool {
		return r.ID != id && v.Answers(r) && (v.cluster == nil || v.cluster.isMember(r.ID))
	}) >= 0
}

// stores reports whether a voter answers and can store entries. Of one that does not answer this
// client, the leader only knows that it must not lead, which may be for its disk.
func (v *View) stores(r *Replica) bool {
	if r.Group == nil {
		return v.Answers(r) && !r.Member.Barred
	}
	return v.Answers(r) && !r.waitsForDisk() && r.Group.Stalled == ""
}

// isBraked reports whether a voter lacks the memory to apply committed entries that it has stored.
// It stores further ones while the majority needs it.
func (v *View) isBraked(r *Replica) bool {
	g := r.Group
	return g != nil && g.Stalled == core.StalledMemory && v.Answers(r) && !r.waitsForDisk() &&
		g.AppliedIndex < g.CommitIndex
}

func (r *Replica) mayLead() bool {
	return !r.Member.Barred && (r.Group == nil || r.Group.Quarantined == nil)
}

// areLinked reports whether two voters that store entries hear each other, as far as is known.
func (v *View) areLinked(a, b *Replica) bool {
	return a == b || !v.areFollowers(a, b) || !cmp.Or(v.cluster, v).isCut(a.ID, b.ID)
}

// isCut reports whether messages between two nodes are known to be lost, in either direction. All
// machines share the links of their nodes.
func (v *View) isCut(one, other core.NodeID) bool {
	a, b := v.find(one), v.find(other)
	if a == nil || b == nil || a.Group == nil || b.Group == nil {
		return false
	}
	return lacksTransport(a, b) || v.needsLink(a, b) && (v.misses(a, b) || v.misses(b, a))
}

// spareByLinks returns the size of the smallest set of voters without which no leader can be
// elected, less one. Of more than maxTried voters it counts only those that have all their links.
func (v *View) spareByLinks(counts func(*Replica) bool) int {
	voters := slices.DeleteFunc(slices.Clone(v.Replicas), func(r *Replica) bool {
		return !r.isVoter() || !counts(r)
	})
	if len(voters) > maxTried {
		return v.spare(func(r *Replica) bool {
			return counts(r) && r.mayLead() &&
				!slices.ContainsFunc(voters, func(o *Replica) bool { return !v.areLinked(r, o) })
		})
	}
	setOf := func(has func(*Replica) bool) (set uint) { // bit i stands for voters[i]
		for i, r := range voters {
			if has(r) {
				set |= 1 << i
			}
		}
		return set
	}
	current := setOf(func(r *Replica) bool { return slices.Contains(v.Voters, r) })
	outgoing := setOf(func(r *Replica) bool { return slices.Contains(v.Outgoing, r) })
	reach := make([]uint, len(voters)) // empty for a voter that must not lead
	for i, r := range voters {
		reach[i] = setOf(func(o *Replica) bool {
			return r.mayLead() && v.areLinked(r, o) && !o.replayIs(core.ReplayDiffers)
		})
	}
	least := len(voters)
	for failed := range uint(1) << len(voters) {
		isElected := false
		for i := 0; i < len(voters) && !isElected; i++ {
			votes := reach[i] &^ failed
			isElected = votes&(1<<i) != 0 && bits.OnesCount(votes&current) >= v.Voters.Majority() &&
				bits.OnesCount(votes&outgoing) >= v.Outgoing.Majority()
		}
		if !isElected {
			least = min(least, bits.OnesCount(failed))
		}
	}
	return least - 1
}
