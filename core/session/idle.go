package session

// Clients that vanish, as web pages and cloud functions do, leave their sessions behind. Once a
// table is full, its replicated rules delete the sessions of whoever holds most, who is likely to
// be busy. So a Keeper closes idle sessions before that. It needs no feature level for it.

// idleLimits says what the sessions that have been unused for a time may hold together, of the
// number of sessions and of the bytes of replies. The first time is well above idle_ms of the HTTP
// API, for which clients trust a session without UnappliedFor; the second is for a flood.
var idleLimits = [...]struct {
	age     int64 // in nanoseconds
	eighths int
}{{20e9, 2}, {1e9, 4}}

const (
	// idlePause is the time between two searches of a table for idle sessions, in nanoseconds.
	idlePause = 250e6
	// A Keeper closes the sessions of users who have at most 1/smallShare of what it limits in the
	// order of their last use, whoever of them has more.
	smallShare = 64
)

// maxReplyBytes returns the lower of the two limits of the replies of a machine.
func (k *Keeper) maxReplyBytes(m *Machine) int { return min(m.most.replyBytes, k.maxReplies) }

// mayHaveExcessIdle reports whether a machine holds more than the lowest of idleLimits.
func (k *Keeper) mayHaveExcessIdle(m *Machine) bool {
	eighths := idleLimits[0].eighths
	return len(m.table.byID) > m.most.sessions/8*eighths ||
		m.table.bytes > k.maxReplyBytes(m)/8*eighths
}

// excessIdle returns the sessions to close for the first of idleLimits that is exceeded.
func (k *Keeper) excessIdle(m *Machine, now int64) []*session {
	if !k.loads[m].isFilling || now >= m.searchedAt && now < m.searchedAt+idlePause {
		return nil
	}
	m.searchedAt = now
	for i := len(idleLimits) - 1; i >= 0; i-- { // the most urgent first
		t, before, eighths := &m.table, now-idleLimits[i].age, idleLimits[i].eighths
		if s := t.idleBeyond(before, (*session).bytes, k.maxReplyBytes(m)/8*eighths); s != nil {
			return s
		}
		if s := t.idleBeyond(before, countOne, m.most.sessions/8*eighths); s != nil {
			return s
		}
	}
	return nil
}

// idleBeyond returns some of the sessions that were last used before a time, so that the others of
// them weigh no more than limit.
func (t *table) idleBeyond(before int64, weigh func(*session) int, limit int) []*session {
	all := 0
	for s := t.oldest; s != nil && s.time < before; s = s.newer {
		all += weigh(s)
	}
	if all <= limit {
		return nil
	}
	return t.heaviestAbove(limit/smallShare, func(s *session) int {
		if s.time >= before {
			return 0
		}
		return weigh(s)
	}, all-limit)
}
