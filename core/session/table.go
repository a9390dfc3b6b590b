package session

import (
	"cmp"
	"hash/crc64"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Limits of the table. All replicas must use the same values, so that they drop the same sessions.
const (
	// MaxSessions is the maximum number of sessions. Opening another one deletes some: see
	// Machine.makeRoomForSession.
	MaxSessions = 65_536
	// IdleTime is the time after which an unused session expires, in nanoseconds of log time: 1 h.
	IdleTime = 3_600e9
	// MaxWindow is how far a sequence number may be ahead of the last one that is done.
	MaxWindow = 4096
	// MaxReplyBytes limits the recorded results of all sessions. When the log passes a multiple of
	// evictEvery or evictSharedEvery, sessions are deleted until the limit is met. This point
	// does not depend on how entries are batched.
	MaxReplyBytes = 256 << 20
	evictEvery    = 256

	// replyOverhead is the size of a reply without its data.
	replyOverhead = 64
)

// table holds the sessions, ordered by last use.
//
// Invariants:
//  1. byID contains exactly the sessions in the list from oldest to newest, whose indexes ascend.
//  2. bytes is the sum of the sizes of all replies; digest is the XOR of the digests of all
//     sessions and replies.
//  3. The replies of a session ascend by sequence and are above its done.
type table struct {
	byID           map[uint64]*session
	oldest, newest *session
	bytes          int
	digest         uint64
	large          largeResults
	closed         closedSessions
}

// session is the session of one client.
type session struct {
	id           uint64
	index        core.Index // the entry that last used it
	time         int64      // of that entry
	done         uint64
	user         string // its owner; empty: none
	userSum      uint64 // the checksum of user
	replies      []reply
	shared       bool    // a snapshot shares the replies: copy them before a change
	backing      []reply // the slice whose end is replies
	removed      int     // replies removed from the front of backing
	older, newer *session
}

// reply is the recorded result of a command.
type reply struct {
	sequence uint64
	pending  bool  // the command is staged and has no result yet
	staged   int32 // while pending, its index in largeResults
	claims   claimsHash
	result   core.Result
	digest   uint64 // of session, sequence, claims and result
}

func newTable() table { return table{byID: map[uint64]*session{}} }

// open adds a session, for which there must be room.
func (t *table) open(e *core.Entry) *session {
	s := &session{id: uint64(e.Index), index: e.Index, time: e.Time}
	t.byID[s.id] = s
	t.link(s)
	t.digest ^= s.digest()
	return s
}

// touch records that an entry used a session, and drops the replies up to done.
func (t *table) touch(s *session, e *core.Entry, done uint64) {
	if s.shared {
		s.replies, s.backing, s.removed, s.shared = slices.Clone(s.replies), nil, 0, false
	}
	t.digest ^= s.digest()
	s.index, s.time, s.done = e.Index, e.Time, max(s.done, done)
	t.digest ^= s.digest()
	if s != t.newest {
		t.unlink(s)
		t.link(s)
	}
	n := 0
	for n < len(s.replies) && s.replies[n].sequence <= s.done {
		t.subtract(&s.replies[n])
		n++
	}
	s.removeFirst(n)
}

// removeFirst removes the first n replies without moving the others, of which there may be
// thousands.
func (s *session) removeFirst(n int) {
	if s.removed == 0 {
		s.backing = s.replies
	}
	clear(s.replies[:n])
	s.replies = s.replies[n:]
	s.removed += n
}

// makeRoom makes room for another reply. It moves the replies to the front of backing if at least
// as many were removed as must be moved, and else to a slice of twice their size. With the smaller
// growth of append, a long window would never reuse its slice.
func (s *session) makeRoom() {
	switch n := len(s.replies); {
	case n < cap(s.replies):
	case s.removed >= max(n, 1):
		all := s.backing[:s.removed+n]
		copy(all, s.replies)
		clear(all[n:])
		s.replies, s.removed = all[:n], 0
	default:
		s.replies, s.backing, s.removed = append(make([]reply, 0, 2*n+1), s.replies...), nil, 0
	}
}

// expire deletes the sessions that have been idle for IdleTime.
func (t *table) expire(now int64) {
	for t.oldest != nil && t.oldest.time < now-IdleTime {
		t.forget(t.oldest)
	}
}

func (t *table) forget(s *session) {
	for i := range s.replies {
		t.subtract(&s.replies[i])
	}
	t.digest ^= s.digest()
	t.unlink(s)
	delete(t.byID, s.id)
	t.closed.add(s)
}

// subtract removes a reply from the totals.
func (t *table) subtract(r *reply) {
	t.bytes -= r.size()
	t.digest ^= r.digest
	t.large.count(&r.result, -1)
	if r.pending {
		t.large.drop(r.staged)
	}
}

// setResult records the result of a pending command.
func (t *table) setResult(s *session, sequence uint64, result core.Result) {
	i, found := s.find(sequence)
	if t.byID[s.id] != s || !found {
		return // deleted meanwhile
	}
	r := &s.replies[i]
	t.bytes -= r.size()
	t.large.count(&result, 1)
	r.pending, r.result = false, result
	r.digest = r.sum(s)
	t.bytes += r.size()
	t.digest ^= r.digest
}

// addPending adds a pending reply for a command, at the position that find has returned. It
// returns reply.staged.
func (t *table) addPending(s *session, i int, sequence uint64) int32 {
	staged := t.large.stage()
	s.makeRoom()
	s.replies = slices.Insert(s.replies, i, reply{sequence: sequence, pending: true, staged: staged})
	t.bytes += s.replies[i].size()
	return staged
}

func (t *table) link(s *session) {
	s.older, s.newer = t.newest, nil
	if t.newest != nil {
		t.newest.newer = s
	} else {
		t.oldest = s
	}
	t.newest = s
}

func (t *table) unlink(s *session) {
	if s.older != nil {
		s.older.newer = s.newer
	} else {
		t.oldest = s.newer
	}
	if s.newer != nil {
		s.newer.older = s.older
	} else {
		t.newest = s.older
	}
	s.older, s.newer = nil, nil
}

// find returns the position of the reply to a command, and whether it exists.
func (s *session) find(sequence uint64) (int, bool) {
	n := len(s.replies)
	if n == 0 || s.replies[n-1].sequence < sequence { // the usual case
		return n, false
	}
	return slices.BinarySearchFunc(s.replies, sequence, func(r reply, sequence uint64) int {
		return cmp.Compare(r.sequence, sequence)
	})
}

// has reports whether a command has a reply, which may be pending.
func (s *session) has(sequence uint64) bool {
	if n := len(s.replies); n > 0 && s.replies[n-1].sequence == sequence { // usual for Header.After
		return true
	}
	_, found := s.find(sequence)
	return found
}

func (s *session) digest() uint64 {
	return mix(mix(mix(mix(1^s.userSum, s.id), uint64(s.index)), uint64(s.time)), s.done)
}

func (r *reply) size() int { return resultSize(&r.result) }

func (r *reply) sum(of *session) uint64 {
	return replyDigest(of.id^uint64(r.claims), r.sequence, &r.result)
}

// resultSize returns the size of a recorded result.
func resultSize(r *core.Result) int {
	n := replyOverhead + len(r.Value)
	if f := r.Failure; f != nil {
		n += len(f.Code) + len(f.Message)
	}
	return n
}

var polynomial = crc64.MakeTable(crc64.ECMA)

func replyDigest(id, sequence uint64, r *core.Result) uint64 {
	h := mix(mix(2, id), sequence)
	h = mix(h, crc64.Checksum(r.Value, polynomial))
	if r.Failure != nil {
		h = mix(h, crc64.Checksum([]byte(r.Failure.Code), polynomial))
		h = mix(h, crc64.Checksum([]byte(r.Failure.Message), polynomial))
	}
	return h
}

// mix is one step of a 64-bit hash.
func mix(h, x uint64) uint64 {
	h = (h ^ x) * 0x9e3779b97f4a7c15
	h ^= h >> 32
	h *= 0xd6e8feb86659fd93
	return h ^ h>>29
}
