package session

import (
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// A command that finds its session gone may have been applied by an earlier copy, which a proxy can
// send without the client's knowledge. So a replica remembers the last command of each session that
// it has closed recently, and says in the message of CodeExpired which copies it can rule out. The
// client can then send the command in a new session.
//
// That memory is local, so that it can use a monotonic clock. It changes only a message that is
// never recorded, and is in no snapshot or digest.

const (
	// A generation of closed sessions ends after closedTime, or when it has maxClosed of them.
	closedTime = core.Instant(time.Minute)
	maxClosed  = MaxSessions / 2

	// neverApplied is the time that is stated for a command that its session has never had.
	neverApplied = 24 * time.Hour
	// driftShare: a stated time is shorter by 1/driftShare, because the client measures with another
	// clock.
	driftShare = 64

	expiredMessage = "no such session, or not any more"
)

// closedSessions has the last sequence number of recently closed sessions, by their ids.
//
// Invariants, unless clock is nil:
//  1. A session that was closed at newerSince or later is in newer.
//  2. A session that was closed from olderSince to newerSince is in older.
type closedSessions struct {
	clock                  core.Clock // nil: nothing is remembered
	newer, older           map[uint64]uint64
	newerSince, olderSince core.Instant
}

// RememberClosed makes the machine state what UnappliedFor returns.
func (m *Machine) RememberClosed(clock core.Clock) { m.table.closed = newClosedSessions(clock) }

// expired returns the result of an entry that cannot use its session.
func (t *table) expired(h *Header, user string) core.Result {
	ms := t.unappliedFor(h, user).Milliseconds()
	if ms == 0 {
		return failure(CodeExpired, expiredMessage)
	}
	return failure(CodeExpired, fmt.Sprintf("%s%s%d ms", expiredMessage, unappliedInMessage, ms))
}

// unappliedFor computes the result of UnappliedFor.
func (t *table) unappliedFor(h *Header, user string) time.Duration {
	c := &t.closed
	if c.clock == nil {
		return 0
	}
	last, isKnown := c.find(h.Session)
	if s := t.byID[h.Session]; s != nil {
		if s.user != "" && userOf(s.user) != user {
			return 0 // a copy with the credentials of the owner may still arrive
		}
		last, isKnown = s.lastSequence(), true // access control or the user is newer than the session
	}
	switch {
	case !isKnown:
		gone := min(time.Duration(c.clock.Now()-c.olderSince), neverApplied)
		return gone - gone/driftShare
	case h.Sequence > last:
		return neverApplied
	}
	return 0
}

func newClosedSessions(clock core.Clock) closedSessions {
	if clock == nil {
		return closedSessions{}
	}
	now := clock.Now()
	return closedSessions{clock: clock, newerSince: now, olderSince: now}
}

func (c *closedSessions) add(s *session) {
	if c.clock == nil {
		return
	}
	now := c.clock.Now()
	if c.newer == nil || len(c.newer) >= maxClosed || now-c.newerSince >= closedTime {
		c.older, c.olderSince = c.newer, c.newerSince
		c.newer, c.newerSince = map[uint64]uint64{}, now
	}
	c.newer[s.id] = s.lastSequence()
}

func (c *closedSessions) find(id uint64) (last uint64, ok bool) {
	if last, ok = c.newer[id]; !ok {
		last, ok = c.older[id]
	}
	return last, ok
}

// lastSequence returns a sequence number above which no command was applied.
func (s *session) lastSequence() uint64 {
	if n := len(s.replies); n > 0 {
		return s.replies[n-1].sequence
	}
	return s.done
}
