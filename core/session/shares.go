package session

import (
	"container/heap"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// The rules from core.LevelShares on. All replicas must use the same values.
const (
	// reserveShare: a table is short once no more than 1/reserveShare of it is free.
	reserveShare = 8
	// smallResult is the size up to which the result of a key is always recorded.
	smallResult = 1 << 10
	// evictSharedEvery replaces evictEvery for sessions.
	evictSharedEvery = 16
	// To find the user who holds most, all sessions are visited. So that this is rare, an eviction
	// frees 1/freedSessions of the sessions, or 1/freedBytes of the bytes.
	freedSessions, freedBytes = 64, 16
)

// limits are the limits of the tables of a machine.
type limits struct{ keys, keyBytes, sessions, replyBytes int }

// Shrink divides the limits of keys and sessions, so that tests reach them soon. It is called
// before all other methods, with the same divisor on all replicas.
func (m *Machine) Shrink(divisor int) {
	m.most = limits{
		MaxKeys / divisor, MaxKeysBytes / divisor, MaxSessions / divisor, MaxReplyBytes / divisor,
	}
}

// SetLevel sets the feature level for the following entries, which selects the rules of the tables.
// It is not in a snapshot: whoever applies a log calls SetLevel with the membership that the log or
// the snapshot begins with, and ApplyMembership for each later one.
//
// An inner machine that has such a method gets the level too.
func (m *Machine) SetLevel(level core.FeatureLevel) {
	m.hasShares, m.hasBounds = level >= core.LevelShares, level >= core.LevelBounds
	m.hasStanding = level >= core.LevelStandingBounds
	m.limitsEvals, m.hasOrder = level >= core.LevelEvalRecords, level >= core.LevelOrder
	m.hasKeyAges, m.recordsClaims = level >= core.LevelKeyAge, level >= core.LevelResultClaims
	m.level, m.sortsClaims = level, level >= core.LevelUnorderedClaims
	m.access.Store(m.Access().AtLevel(level))
	if inner := m.contract.Leveled; inner != nil {
		inner.SetLevel(level)
	}
}

// ApplyMembership is SetLevel for an entry of kind core.EntryMembership.
func (m *Machine) ApplyMembership(e *core.Entry) error {
	membership, _, err := core.DecodeMembership(e.Data)
	if err != nil {
		return fmt.Errorf("membership in entry %d: %w", e.Index, err)
	}
	m.SetLevel(membership.FeatureLevel())
	return nil
}

// isShort reports whether access.IsWithinShare can be false for some user.
func isShort(all, limit int) bool { return all >= limit-limit/reserveShare }

// userOf returns the user in a result of sender.owner.
func userOf(owner string) string {
	rest := strings.TrimLeft(owner, "0123456789")
	if user, ok := strings.CutPrefix(rest, "/"); ok {
		return user
	}
	return owner
}

// isEvictionDue reports whether the replies are checked between two entries.
func (m *Machine) isEvictionDue(last, next core.Index) bool {
	if m.hasShares {
		return last/evictSharedEvery != next/evictSharedEvery
	}
	return last/evictEvery != next/evictEvery
}

// evictsByUser reports whether the user who holds most loses sessions, and not whoever has the
// least recently used.
func (m *Machine) evictsByUser() bool { return m.hasShares && m.Access().Policy.Enabled }

// makeRoomForSession deletes sessions if no further one fits.
func (m *Machine) makeRoomForSession() {
	switch t, most := &m.table, m.most.sessions; {
	case len(t.byID) < most:
	case m.evictsByUser():
		t.forgetAll(t.heaviest(countOne, len(t.byID)-most+max(1, most/freedSessions)))
	default:
		t.forget(t.oldest)
	}
}

// evictReplies deletes sessions until the replies are within their limit. None may be pending.
func (m *Machine) evictReplies() {
	t, most := &m.table, m.most.replyBytes
	if t.bytes > most && m.evictsByUser() {
		t.forgetAll(t.heaviest((*session).bytes, t.bytes-most+most/freedBytes))
	}
	for t.bytes > most {
		t.forget(t.oldest)
	}
}

func (t *table) forgetAll(sessions []*session) {
	for _, s := range sessions {
		t.forget(s)
	}
}

func countOne(*session) int { return 1 }

func (s *session) bytes() (n int) {
	for i := range s.replies {
		n += s.replies[i].size()
	}
	return n
}

// heaviest returns sessions that weigh at least excess together, if there are enough. Each is the
// least recently used one of the user whose remaining sessions weigh most.
func (t *table) heaviest(weigh func(*session) int, excess int) []*session {
	return t.heaviestAbove(0, weigh, excess)
}

// heaviestAbove is heaviest, but takes all users who weigh no more than small for equally heavy.
func (t *table) heaviestAbove(small int, weigh func(*session) int, excess int) (chosen []*session) {
	var users holders
	byName := map[string]*holder{}
	for s := t.oldest; s != nil; s = s.newer {
		weight := weigh(s)
		if weight == 0 {
			continue
		}
		h := byName[userOf(s.user)]
		if h == nil {
			h = &holder{small: small}
			byName[userOf(s.user)], users = h, append(users, h)
		}
		h.weight, h.sessions = h.weight+weight, append(h.sessions, s)
	}
	for heap.Init(&users); excess > 0 && len(users) > 0 && users[0].weight > 0; heap.Fix(&users, 0) {
		h := users[0]
		s, weight := h.sessions[0], weigh(h.sessions[0])
		h.weight, h.sessions = h.weight-weight, h.sessions[1:]
		chosen, excess = append(chosen, s), excess-weight
	}
	return chosen
}

// holder has the sessions of a user, the least recently used first.
type holder struct {
	weight   int // zero if there are no sessions
	small    int
	sessions []*session
}

// rank returns the weight by which holders are ordered.
func (h *holder) rank() int {
	if h.weight == 0 {
		return 0
	}
	return max(h.weight, h.small)
}

// holders is a heap of constant size. The heaviest is first, and of equal ones the one with the
// least recently used session.
type holders []*holder

func (h holders) Len() int      { return len(h) }
func (h holders) Swap(i, j int) { h[i], h[j] = h[j], h[i] }
func (h holders) Push(any)      {}
func (h holders) Pop() any      { return nil }

func (h holders) Less(i, j int) bool {
	if a, b := h[i], h[j]; a.rank() == b.rank() && a.weight > 0 {
		return a.sessions[0].index < b.sessions[0].index
	}
	return h[i].rank() > h[j].rank()
}
