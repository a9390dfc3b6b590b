package capacity

import "github.com/tidelock-raft/tidelock/core/session"

// A bound holds until the next one, or until the end of its term.
// The bound that a machine should have changes in each round, so the leader replaces the standing
// one only if that allows more, or less by an eighth of the room. A new one leaves out a sixteenth,
// so that it lasts while the room changes a little in either direction.
const slackShare = 8

// renew returns the standing bound for a machine of a size: held, which is in force, or one that
// replaces it. A nil bound limits nothing. With isExact, a new bound leaves out no room.
func renew(held, want *session.Bound, size int64, isExact bool) *session.Bound {
	switch {
	case want == nil:
		return nil
	case held != nil && *held == *want:
		return held
	case isExact || want.Bytes <= size: // a refusal is likely, so its text matters too
		return want
	case held != nil && mayStay(held, want, size):
		return held
	}
	next := *want
	for _, limit := range [...]*int64{&next.Bytes, &next.Memory.Exempt, &next.Memory.Peak} {
		*limit -= slack(*limit, size) / 2
	}
	return &next
}

// mayStay reports whether held is close enough to want.
func mayStay(held, want *session.Bound, size int64) bool {
	isNear := func(n, limit, used int64) bool { return n <= limit && n >= limit-slack(limit, used) }
	h, w := held.Memory, want.Memory
	return held.Refusal.Code == want.Refusal.Code && isNear(held.Bytes, want.Bytes, size) &&
		isNear(h.Exempt, w.Exempt, size) && isNear(h.Peak, w.Peak, size) &&
		isNear(h.Results, w.Results, 0)
}

// slack returns by how much a standing bound may be below a limit of which so much is used.
func slack(limit, used int64) int64 { return max(limit-used, 0) / slackShare }
