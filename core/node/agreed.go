package node

import (
	"maps"
	"slices"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// Times of an AgreedClock, in nanoseconds.
const (
	// comparePause is the time between two comparisons, and between two questions to a silent voter.
	comparePause = 100_000_000
	// renewAge is the age of a report at which its voter is asked again, while the report is fresh.
	renewAge = 1_000_000_000
	// maxRoundTrip is how late an answer may be. It also bounds the error of a report.
	maxRoundTrip = 1_000_000_000
)

// AgreedClock is the clock of a node, corrected by those of the voters of core.DefaultGroup. It
// decides whether credentials have expired. The time of the log cannot: it stands still at a node
// that is cut off, and stays ahead after the clocks were.
//
// Its time of day is the median of the voters' fresh reports, among which is the node's own clock
// if it votes. Of two in the middle it takes the one nearer to its time so far, so that a clock
// that jumps moves nothing. Without reports of a majority, it runs on by the monotonic clock. Until
// it first has them, it is the node's clock.
//
// It implements core.Clock. Config.Agreed makes a node keep it up to date.
type AgreedClock struct {
	own    core.Clock
	offset atomic.Pointer[int64] // the time of day minus Now; nil: the voters have not agreed yet
	setAt  atomic.Int64          // the core.Instant at which own was last set; see NewAgreedClock

	// These belong to the handler of the node.
	reports   map[core.NodeID]clockReport
	compareAt core.Instant
}

// clockReport bounds the time of day of a voter, minus the monotonic clock of this node. The voter
// has read its clock at an unknown moment between the question and the answer.
type clockReport struct {
	least, most int64
	at          core.Instant
}

// NewAgreedClock returns a clock that corrects own, which must be the Config.Clock of the node. If
// own says when it is set, as in tidelock dev, all voters are taken to be set with it.
func NewAgreedClock(own core.Clock) *AgreedClock {
	c := &AgreedClock{own: own, reports: map[core.NodeID]clockReport{}}
	if settable, ok := own.(interface{ OnSet(func()) }); ok {
		settable.OnSet(func() {
			c.setAt.Store(int64(own.Now()))
			c.offset.Store(nil)
		})
	}
	return c
}

// Now implements core.Clock.
func (c *AgreedClock) Now() core.Instant { return c.own.Now() }

// Wall implements core.Clock.
func (c *AgreedClock) Wall() int64 {
	if offset := c.offset.Load(); offset != nil {
		return int64(c.own.Now()) + *offset
	}
	return c.own.Wall()
}

// record notes the time of day, in whole milliseconds, in a voter's answer.
func (c *AgreedClock) record(from core.NodeID, wall int64, asked, now core.Instant) {
	if wall != 0 && now-asked <= maxRoundTrip && int64(asked) >= c.setAt.Load() {
		c.reports[from] = clockReport{wall - int64(now), wall + 1e6 - int64(asked), now}
		c.compareAt = min(c.compareAt, now+comparePause/10) // after the other answers of the round
	}
}

// compare sets the time by the fresh reports, and returns the voters to ask.
func (c *AgreedClock) compare(self core.NodeID, voters []core.NodeID) (due []core.NodeID) {
	now := c.own.Now()
	own := c.own.Wall() - int64(now)
	maps.DeleteFunc(c.reports, func(_ core.NodeID, r clockReport) bool {
		return !core.IsFreshClock(r.at, now) || int64(r.at) < c.setAt.Load()
	})
	var offsets []int64
	for _, id := range voters {
		r, isFresh := c.reports[id]
		if id == self {
			r, isFresh = clockReport{own, own, now}, true
		}
		if isFresh { // a report that does not contradict the own clock confirms it
			offsets = append(offsets, min(max(own, r.least), r.most))
		}
		if !isFresh || now-r.at >= renewAge {
			due = append(due, id)
		}
	}
	if n := len(offsets); n > len(voters)/2 {
		slices.Sort(offsets)
		median, later := offsets[(n-1)/2], offsets[n/2]
		if last := c.Wall() - int64(now); later-last < last-median {
			median = later
		}
		c.offset.Store(&median)
	}
	return due
}

// compareClocks updates Config.Agreed, and asks voters for their clocks. Only replies carry one,
// and a follower gets none. So it requests a pre-vote with term 1 and an empty log, which every
// version rejects without any effect. The reply echoes the candidate, for which it sends the time.
func (h *Handler) compareClocks() {
	c, self := h.config.Agreed, h.config.Engine.Node
	if c == nil || h.now < c.compareAt || !h.engine.IsOpen(core.DefaultGroup) {
		return
	}
	c.compareAt = h.now + comparePause
	s := h.engine.RaftStatus(core.DefaultGroup)
	due := c.compare(self, s.Membership.With(core.Voter))
	if s.Removed || s.Term <= 1 && s.Leader == 0 { // the first election would take it seriously
		return
	}
	var questions engine.Outbox
	for _, id := range due {
		m := core.Message{Kind: core.MsgPreVote, Group: core.DefaultGroup, From: self, To: id, Term: 1}
		m.SetCandidate(core.DiskID(h.now))
		if addr, ok := h.engine.Addr(core.DefaultGroup, id); ok {
			questions.Add(addr, m)
		}
	}
	h.send(&questions)
}

// takeClockReport reports whether a message answers compareClocks, and records it if so.
func (h *Handler) takeClockReport(m *core.Message) bool {
	asked := core.Instant(m.Candidate())
	if h.config.Agreed == nil || m.Kind != core.MsgPreVoteReply || asked <= 0 || asked > h.now ||
		m.Candidate() == h.config.Engine.Disk {
		return false
	}
	h.config.Agreed.record(m.From, m.Wall(), asked, h.now)
	h.warnOfOldVoter(m)
	return true
}
