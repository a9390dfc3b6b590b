package engine

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/ring"
)

// freshness records how recent the state of a replica is known to be.
type freshness struct {
	rounds    ring.Ring[stamp] // leader: unconfirmed rounds, ascending
	newest    uint64           // leader: the newest round added to rounds
	confirmed moment           // leader: when the newest confirmed round began, or earlier; zero: none
	leased    moment           // leader: the same for a round whose promises support a lease
	heard     moment           // follower: when the leader last sent its commit index; zero: never
	commit    core.Index       // follower: that commit index
}

// stamp is a round and a time at or before its beginning.
type stamp struct {
	round uint64
	at    moment
}

// moment is a time on both clocks.
type moment struct {
	now  core.Instant // zero: no time
	wall int64
}

// moment returns the time of the current Step.
func (e *Engine) moment() moment { return moment{e.now, e.wall} }

// since returns the time since an earlier moment in nanoseconds: the larger of what the two clocks
// show. The monotonic clock may stand still while a computer sleeps, and the time of day may be set
// back.
func (m moment) since(earlier moment) int64 {
	return max(int64(m.now-earlier.now), m.wall-earlier.wall)
}

const (
	// maxStamps limits the rounds in freshness. A later round confirms earlier ones as well.
	maxStamps = 1024
	// maxParked limits the reads that wait for the machine.
	maxParked = 4096
)

// recordCommit records the leader's commit index and, if the log fits it, when it was heard.
func (g *group) recordCommit(m *core.Message, now moment) {
	if m.From == g.raft.Leader() && m.Term == g.raft.Term() && m.Commit > 0 {
		g.fresh.commit = m.Commit
		if g.raft.Fits(m.Commit) {
			g.fresh.heard = now
		}
	}
}

// stampRounds records when rounds began, and which of them a quorum has answered.
func (g *group) stampRounds(now moment) {
	f := &g.fresh
	if !g.leads() {
		return
	}
	round := g.raft.Round()
	if round > f.newest && f.rounds.Len() < maxStamps {
		f.rounds.Push(stamp{round, now})
		f.newest = round
	}
	if f.rounds.Len() == 0 {
		return
	}
	for answered := g.raft.Answered(); f.rounds.Len() > 0 && f.rounds.First().round <= answered; {
		s := f.rounds.Pop()
		f.confirmed = s.at
		if g.config.ClockDriftPPM > 0 && s.round <= g.raft.Confirmed() {
			f.leased = s.at
		}
	}
}

// hasLease reports whether no other leader can have been elected yet. A quorum has answered a
// round, and grants no votes for an election timeout from then on (thesis §6.4.1). Twice the drift
// is subtracted, because both clocks can be off.
func (g *group) hasLease(now moment) bool {
	c := g.config
	if g.fresh.leased.now == 0 || g.raft.Confirmed() == 0 {
		return false
	}
	return now.since(g.fresh.leased) < c.leastTimeout(2*c.ClockDriftPPM)
}

// fresherThan reports whether a commit index of the leader was heard within maxStale, and returns
// that index.
func (g *group) fresherThan(now moment, maxStale int64) (core.Index, bool) {
	since, index := g.fresh.heard, g.fresh.commit
	if g.leads() {
		since, index = g.fresh.confirmed, g.raft.Commit()
	}
	return index, since.now != 0 && now.since(since) <= maxStale && index <= g.lastHandedOut
}

// waitForIndex makes a read wait until the machine has been given its index.
func (g *group) waitForIndex(r read, out *Effects) {
	var err error
	switch {
	case len(g.ready) >= maxParked:
		err = core.ErrBusy
	case len(g.ready) >= maxParked/2 && g.exceedsParked(r.waiter()):
		err = errParked
	default:
		g.ready = append(g.ready, r)
		return
	}
	for i := range r.requests {
		g.answer(r.requests[i].Caller, r.requests[i].Token, err, out)
	}
}

var errParked = fmt.Errorf("%w: the user has more than a share of the queries that wait for an "+
	"index", core.ErrBusy)

// waiter returns the user who has asked for the index of a read, or an empty string.
func (r *read) waiter() string {
	if len(r.requests) != 1 || r.requests[0].AtLeast != r.index {
		return ""
	}
	return r.requests[0].User
}

// exceedsParked reports whether a user has no room for another read that waits for the machine.
// Otherwise it counts the read.
func (g *group) exceedsParked(user string) bool {
	if user == "" {
		return false
	}
	if g.parked == nil {
		g.parked = map[string]int64{}
		for i := range g.ready {
			g.parked[g.ready[i].waiter()]++
		}
	}
	if core.ExceedsShare(g.parked[user]+1, int64(len(g.ready)+1), maxParked) {
		return true
	}
	g.parked[user]++
	return false
}

// tickReads fails reads whose index has not been reached for limit ticks, and marks gathered
// queries as overdue.
func (g *group) tickReads(limit int, out *Effects) {
	g.overdue, g.parked = len(g.gathered) > 0, nil
	kept := g.ready[:0]
	for _, r := range g.ready {
		if r.age++; r.age <= limit {
			kept = append(kept, r)
			continue
		}
		for i := range r.requests {
			g.answer(r.requests[i].Caller, r.requests[i].Token, core.ErrBusy, out)
		}
	}
	clear(g.ready[len(kept):])
	g.ready = kept
}
