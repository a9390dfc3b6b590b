package engine

import (
	"cmp"
	"math"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// logClock is the time of the log while this replica leads.
type logClock struct {
	core.LogClock
	term core.Term // the term in which it leads; zero: none yet
}

// majorityClock compares the wall clock of a leader with those of the other voters. The time of the
// majority is the latest that a majority of the clocks has reached, so a minority cannot move it
// forward, which could never be undone. With the leader's own clock w, that is w limited to the
// range from lo to hi.
//
// Only the reports count that were fresh when a majority last had reported. So a silent voter drops
// out, and a leader that hears from too few continues from what they last said.
//
// All times are offsets: a wall clock minus the monotonic clock of this node.
type majorityClock struct {
	others []peerClock // by the newest reply of each member that reports its clock

	lo, hi  int64 // the q-th and the (q-1)-th latest clock of the others, for a majority of q
	decided bool  // the others that report their clocks are a majority by themselves
	current bool  // the fields above reflect the newest replies

	agreed   int64     // the time on which a majority last agreed
	agreedIn core.Term // the term in which it did; zero: never
}

type peerClock struct {
	id     core.NodeID
	offset int64
	at     core.Instant // of the reply
}

// The bounds of a majorityClock that limit nothing. Adding core.MaxClockError does not overflow.
const (
	earliest = math.MinInt64 + core.MaxClockError
	latest   = math.MaxInt64 - core.MaxClockError
)

// logTime returns the Entry.Time for entries proposed now. On replicas other than the leader it
// returns the wall clock.
func (g *group) logTime(now core.Instant, wall int64) int64 {
	if !g.leads() {
		return wall
	}
	g.startClock(now)
	return g.clock.Read(now, g.agreedWall(now, wall))
}

// peekLogTime is logTime without updating the clock of the log; zero if this replica does not lead.
func (g *group) peekLogTime(at moment) int64 {
	if !g.leads() {
		return 0
	}
	clock, majority := g.clock, g.majority
	wall := g.agreedWall(at.now, at.wall)
	g.majority = majority
	return clock.Read(at.now, wall)
}

// tickClock notes that the clocks agree, even while no entry is proposed.
func (g *group) tickClock(at moment) {
	if g.leads() {
		g.agreedWall(at.now, at.wall)
	}
}

// startClock starts the clock of a new leader with the time of the newest entry in its log.
func (g *group) startClock(now core.Instant) {
	if term := g.raft.Term(); g.leads() && g.clock.term != term {
		g.clock = logClock{term: term}
		g.clock.Saw(now, g.raft.LastTime())
	}
}

// agreedWall returns the leader's wall clock, or the time of the majority if that differs by more
// than core.MaxClockError. If the others are too few to outvote the leader, as one of two is, it
// keeps to its own clock as long as that has not jumped since they last agreed.
func (g *group) agreedWall(now core.Instant, wall int64) int64 {
	c := &g.majority
	if !c.current {
		g.compareClocks()
	}
	own := wall - int64(now)
	offset := own
	switch {
	case own < c.lo-core.MaxClockError:
		offset = c.lo
	case own <= c.hi+core.MaxClockError:
	case c.decided || c.agreedIn == 0 || own-c.agreed > core.MaxClockError:
		offset = c.hi
	default:
		return wall
	}
	if c.decided || offset == own {
		c.agreed, c.agreedIn = offset, g.raft.Term()
	}
	return offset + int64(now)
}

// compareClocks sets the range of the majority's time. Voters of earlier versions report no clock;
// without enough others, the leader's counts as it is.
func (g *group) compareClocks() {
	c := &g.majority
	var room [core.MaxMembers]peerClock
	clocks, voters := room[:0], 0
	for _, m := range g.members().Members {
		if m.Role&core.Voter == 0 {
			continue
		}
		voters++
		if i := c.find(m.ID); i >= 0 && m.ID != g.node {
			clocks = append(clocks, c.others[i])
		}
	}
	q := voters/2 + 1
	c.lo, c.hi, c.decided, c.current = earliest, latest, false, true
	if q == 1 || len(clocks) < q-1 {
		return
	}
	slices.SortFunc(clocks, func(a, b peerClock) int { return cmp.Compare(b.at, a.at) })
	heard := clocks[q-2].at
	clocks = slices.DeleteFunc(clocks, func(p peerClock) bool {
		return !core.IsFreshClock(p.at, heard)
	})
	slices.SortFunc(clocks, func(a, b peerClock) int { return cmp.Compare(b.offset, a.offset) })
	c.hi, c.decided = clocks[q-2].offset, len(clocks) >= q
	if c.decided {
		c.lo = clocks[q-1].offset
	} else if c.agreedIn != 0 && c.agreedIn == g.raft.Term() {
		c.lo = min(c.agreed, c.hi) // the leader's clock alone does not hold the log back
	}
}

// recordClock records the clock in a member's reply.
func (g *group) recordClock(m *core.Message, now core.Instant) {
	c, wall := &g.majority, m.Wall()
	c.current = false
	clock := peerClock{m.From, wall - int64(now), now}
	switch i := c.find(m.From); {
	case i >= 0 && wall != 0:
		c.others[i] = clock
	case i >= 0: // it runs an earlier version again
		c.others = slices.Delete(c.others, i, i+1)
	case wall != 0:
		members := g.members()
		c.others = slices.DeleteFunc(append(c.others, clock), func(p peerClock) bool {
			_, isMember := members.Find(p.id)
			return !isMember
		})
	}
}

// find returns the position of a member in others, or -1.
func (c *majorityClock) find(id core.NodeID) int {
	return slices.IndexFunc(c.others, func(p peerClock) bool { return p.id == id })
}
