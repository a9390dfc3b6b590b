package space

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/session"
)

// A short command may store far more than its length, and a leader admits many before the first has
// run. So admitted commands get a bound too, above the ceiling at which the leader refuses growth.
const (
	// maxBurstRoom is the free memory, in bytes, from which commands get no such bound.
	maxBurstRoom = 512 << 20
	// steadyCalls is the number of commands in a round from which those of the next round get none,
	// unless memory is short. Their growth has been measured, and bounds would slow them down.
	steadyCalls = 500
	// maxBurstBytes is the length of the longest command that gets one. A bound must not make a
	// command too long for an entry.
	maxBurstBytes = 256 << 10
)

// burstBound returns the bound for a command that was admitted, or nil. v may be nil.
func (v *memoryView) burstBound(c *Command) *session.Bound {
	if v == nil {
		return nil
	}
	t := v.groups[c.Group]
	if t == nil || t.measured == nil || c.Bytes > maxBurstBytes {
		return nil
	}
	t.calls.recent(v.round)
	t.calls.now++
	if t.calls.before >= steadyCalls && !t.isShort {
		return nil
	}
	if t.bound != nil {
		return t.bound
	}
	tightest, room := core.NodeID(0), int64(maxBurstRoom)
	for i := range t.members {
		id := t.members[i].ID
		if r := v.rooms[id]; r != nil && r.ceiling(keeps, 0)-r.used < room {
			tightest, room = id, r.ceiling(keeps, 0)-r.used
		}
	}
	if tightest != 0 {
		t.bound = &session.Bound{Bytes: t.size + max(room, 0), Refusal: *briefRefusal(c, tightest)}
	}
	return t.bound
}
