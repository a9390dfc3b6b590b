package space

import (
	"iter"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// From core.LevelMajorityRoom on, a machine may grow as far as a majority of its voters has room.
// One rule serves disk and memory. As it fills up, a member passes three points:
//
//  1. It has no room for growth. If no majority is left that has, growth is refused; so equal nodes
//     never get further. Otherwise the leader only keeps bursts from overrunning the member.
//  2. It is spent. If the others are a majority that has room, the leader releases it: the member
//     no longer counts, and stalls (gate.go). If they are not, it refuses growth for all.
//  3. It is full. Bursts and bounds stop short of this point.

// panel says which members of a group count in a round. Every node makes one, but only that of the
// leader has an effect on others.
type panel struct {
	members    []core.Member
	byMajority bool                 // the group is at core.LevelMajorityRoom
	silent     map[core.NodeID]bool // shared by the groups that this node leads
	held       []core.NodeID        // those that report that they have no room for the leader's state
	released   []core.NodeID
}

func isVoter(m *core.Member) bool { return m.Role&(core.Voter|core.Outgoing) != 0 }

func (p *panel) isReleased(id core.NodeID) bool { return slices.Contains(p.released, id) }

// hasMajority reports whether the voters with a property that answer and take entries are a
// majority. A joint membership needs both.
func (p *panel) hasMajority(has func(core.NodeID) bool) bool {
	for _, role := range [...]core.Role{core.Voter, core.Outgoing} {
		voters, able := 0, 0
		for i := range p.members {
			if m := &p.members[i]; m.Role&role != 0 {
				voters++
				if !p.silent[m.ID] && !slices.Contains(p.held, m.ID) && has(m.ID) {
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

// agreed returns the largest amount that a majority can give, or the least of all if there is no
// such majority. A node without an amount can give any.
func (p *panel) agreed(amounts map[core.NodeID]int64) int64 {
	gives := func(n int64) bool {
		return p.byMajority && p.hasMajority(func(id core.NodeID) bool {
			amount, ok := amounts[id]
			return !ok || amount >= n
		})
	}
	least, best := int64(math.MaxInt64), int64(math.MinInt64)
	if gives(least) {
		return least
	}
	for _, n := range amounts {
		least = min(least, n)
		if n > best && gives(n) {
			best = n
		}
	}
	return max(least, best)
}

// release releases the members that are spent, if those with room are a majority. A member that is
// held stays released while the others can commit without it, so that it keeps the room for a
// snapshot. No majority needs a learner.
func (p *panel) release(isSpent, hasRoom func(core.NodeID) bool) {
	for i := range p.members {
		m := &p.members[i]
		isHeld := slices.Contains(p.held, m.ID)
		if !isHeld && !isSpent(m.ID) {
			continue
		}
		replaces := func(id core.NodeID) bool { return isHeld || hasRoom(id) && !isSpent(id) }
		if !isVoter(m) || p.hasMajority(replaces) {
			p.released = append(p.released, m.ID)
		}
	}
}

// convene gives each group of both views its panel.
func (k *Keeper) convene(v *view, mv *memoryView, uses []engine.DiskUse) {
	var silent map[core.NodeID]bool
	claims := k.stalls.ageClaims()
	if len(v.rooms) > 0 || mv.isAnyShort() || len(claims) > 0 {
		silent = map[core.NodeID]bool{}
		for _, p := range k.node.StatusOf(core.DefaultGroup).Peers {
			silent[p.Node] = p.HeardMS < 0 || p.HeardMS > reportRounds*Period.Milliseconds()
		}
	}
	for _, u := range uses {
		p := &panel{members: u.Members, byMajority: u.Level >= core.LevelMajorityRoom}
		if u.Leader == v.self { // followers do not hear each other
			p.silent = silent
		}
		g, t := v.groups[u.Group], mv.groups[u.Group]
		g.panel, t.panel, t.refused = p, p, k.refusedGrowth(u.Group)
		if !p.byMajority {
			continue
		}
		for _, m := range u.Members {
			if claims[claimant{u.Group, m.ID}] {
				p.held = append(p.held, m.ID)
			}
		}
		p.release(func(id core.NodeID) bool {
			return v.rooms[id].isSpent(g.size) || mv.rooms[id].isSpent(t.refused)
		}, func(id core.NodeID) bool {
			r := mv.rooms[id]
			return demand{grows, g.size, 0}.fits(v.rooms[id]) &&
				(r == nil || r.used+t.refused <= r.ceiling(keeps, 0))
		})
	}
	v.claims = claims
}

// roomsOf returns the disks without plenty of room whose state the replica of this node has to
// heed: its own, and those of the members that are not released.
func (v *view) roomsOf(g *group) iter.Seq[*room] {
	return func(yield func(*room) bool) {
		for i := range g.members {
			id := g.members[i].ID
			if r := v.rooms[id]; r != nil && (id == v.self || !g.isReleased(id)) && !yield(r) {
				return
			}
		}
	}
}
