package capacity

import (
	"iter"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// member is a member of a group in a round. Every node judges the members, but only the judgment of
// the leader has an effect on others.
type member struct {
	node
	role       core.Role
	isSilent   bool // this node leads the group, and does not hear the voting disk of the member
	hasGate    bool // it says that it is stalled, or catching up
	isStalled  bool // it says that it has no room for the leader's state
	isExcluded bool // no bound protects it
}

func (m *member) isVoter() bool { return m.role&(core.Voter|core.Outgoing) != 0 }

// updateMembers sets the members of each replica.
func (g *Guard) updateMembers(peers []core.PeerStatus) {
	var silent []core.NodeID
	for _, p := range peers {
		if p.HeardMS < 0 || p.HeardMS > int64(reportRounds*Period/1e6) {
			silent = append(silent, p.Node)
		}
	}
	for _, r := range g.replicas {
		r.members = make([]member, 0, len(r.Members))
		for _, known := range r.Members {
			m := member{node: g.node(known.ID), role: known.Role}
			m.isSilent = r.Leader == g.id && slices.Contains(silent, m.id) // followers hear only it
			m.isSilent = m.isSilent || slices.Contains(r.Uncounted, m.id)
			m.isStalled, m.hasGate = m.claims[r.Group]
			r.members = append(r.members, m)
		}
		r.isExcluded = false
		for i := range r.members {
			m := &r.members[i]
			m.isExcluded = r.excludes(m)
			r.isExcluded = r.isExcluded || m.isExcluded && m.isSelf
		}
	}
}

// excludes reports whether a member is over its limit, and the members with room are a majority. A
// stalled member stays excluded while the others can commit without it, so that it keeps the room
// for a snapshot. No majority needs a learner.
func (r *replica) excludes(m *member) bool {
	if !m.isStalled && !r.isOverLimit(m) {
		return false
	}
	return !m.isVoter() || r.hasMajority(func(other *member) bool {
		return m.isStalled || r.hasRoom(other) && !r.isOverLimit(other)
	})
}

func (r *replica) isOverLimit(m *member) bool {
	return m.disk.isOverLimit(r.next.size) || m.caughtUp.isOverLimit(r.byBound.bytes)
}

func (r *replica) hasRoom(m *member) bool {
	return m.disk.fits(demand{grows, r.next.size, 0}) &&
		(m.memory == nil || r.byBound.bytes <= m.caughtUp.below(Steady))
}

func (r *replica) isAnyMember(is func(member) bool) bool {
	return slices.ContainsFunc(r.members, is)
}

// isMajority reports whether the voters with a property are a majority. A joint membership needs
// both.
func (r *replica) isMajority(has func(*member) bool) bool {
	for _, role := range [...]core.Role{core.Voter, core.Outgoing} {
		voters, able := 0, 0
		for i := range r.members {
			if m := &r.members[i]; m.role&role != 0 {
				voters++
				if has(m) {
					able++
				}
			}
		}
		if voters > 0 && 2*able <= voters {
			return false
		}
	}
	return true
}

// hasMajority is isMajority for the voters that answer and take entries.
func (r *replica) hasMajority(has func(*member) bool) bool {
	return r.isMajority(func(m *member) bool { return !m.isSilent && !m.isStalled && has(m) })
}

// refuser returns the member because of which a leader must refuse a command, or nil. That member
// lacks room, and either has a veto, or the voters with room are no majority.
func (r *replica) refuser(lacks, hasVeto func(*member) bool) (full *member) {
	for i := range r.members {
		switch m := &r.members[i]; {
		case !lacks(m):
		case hasVeto(m):
			return m
		case m.isVoter() && (full == nil || full.isExcluded):
			full = m
		}
	}
	if full == nil || r.hasMajority(func(m *member) bool { return !lacks(m) }) {
		return nil
	}
	return full
}

// anyAmount is the amount of a member that has plenty; see agreed.
const anyAmount = math.MaxInt64

// agreed returns the largest amount that a majority can give, or the least of all if there is no
// such majority.
func (r *replica) agreed(amount func(*member) int64) int64 {
	least, best := int64(anyAmount), int64(math.MinInt64)
	for i := range r.members {
		n := amount(&r.members[i])
		least = min(least, n)
		if n > best && r.hasMajority(func(m *member) bool { return amount(m) >= n }) {
			best = n
		}
	}
	return max(least, best)
}

// disks returns the disks without plenty of room that the replica has to heed: its own, and those
// of the members that are not excluded.
func (r *replica) disks() iter.Seq[*Disk] {
	return func(yield func(*Disk) bool) {
		for i := range r.members {
			m := &r.members[i]
			if m.disk != nil && (m.isSelf || !m.isExcluded) && !yield(m.disk) {
				return
			}
		}
	}
}

// isAnyDisk reports whether one of the disks that the replica has to heed has a property.
func (r *replica) isAnyDisk(is func(*Disk) bool) bool {
	for d := range r.disks() {
		if is(d) {
			return true
		}
	}
	return false
}

// isShortOfDisk reports whether a member compacts its logs early.
func (r *replica) isShortOfDisk() bool {
	return r.isAnyDisk(func(d *Disk) bool { return d.isShort })
}
