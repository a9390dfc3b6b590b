package capacity

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// awayTime is the silence after which the last report of a node may have expired at the leader. It
// is not counted in rounds, because a frozen process has none.
const awayTime = (reportRounds - 2) * Period

// never is an instant long before all others.
const never core.Instant = -1 << 62

// contact tells whether a replica has been away from its leader: it is new, or its node was down,
// frozen or cut off. The leader then admits entries without regard to its room.
type contact struct {
	away core.Instant // the silence that counts as an absence

	heardAt core.Instant
	term    core.Term // of the leader that it heard then

	backAt   core.Instant // the end of its last absence; never, once an order makes up for that
	awayTerm core.Term    // term at the beginning of that
}

// isUnbounded records an append or a chunk for a log that ends at last. It reports whether that is
// the first to bring what the leader may have admitted while the replica was away.
func (c *contact) isUnbounded(m *core.Message, last core.Index, now core.Instant) bool {
	isChunk := m.Kind == core.MsgSnapshotChunk
	if !isChunk && len(m.Entries) == 0 && (m.Commit == 0 || m.Commit > last) {
		return false // what the replica has missed is still to come
	}
	if now-c.heardAt >= c.away {
		c.backAt, c.awayTerm = now, c.term
	}
	c.heardAt, c.term = now, m.Term
	if now-c.backAt >= c.away {
		return false
	}
	// Within a term, commands may have waited in the network. A new term may mean that only the leader
	// was away, so commands pass unless they were committed without this replica.
	if !isChunk && !slices.ContainsFunc(m.Entries, func(e core.Entry) bool {
		return isCommand(e) && (m.Term == c.awayTerm || e.Index <= m.Commit)
	}) {
		return false
	}
	c.backAt = never
	return true
}

// hearOrder records an order, and reports whether it ends an absence.
func (c *contact) hearOrder(now core.Instant) (wasAway bool) {
	wasAway = now-c.heardAt >= c.away || now-c.backAt < c.away
	c.heardAt, c.backAt = now, never
	return wasAway
}
