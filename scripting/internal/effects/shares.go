package effects

import (
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/scripting/value"
)

// unchargedShare: until a table is 1/unchargedShare full, what is added to it names no user, unless
// timers and answers inherit theirs.
const unchargedShare = 16

// UseShares selects the shares of the timers and the outbox by the feature level; see
// core.LevelShares and core.LevelAccounts.
func (s *Store) UseShares(level core.FeatureLevel) {
	s.hasShares, s.hasAccounts = level >= core.LevelShares, level >= core.LevelAccounts
}

// IsCharged reports whether users are charged for what they add to a table that holds so much.
func (s *Store) IsCharged(held, limit int) bool {
	return s.inherits() || s.hasShares && held >= limit/unchargedShare
}

// chargedMark begins the value of a timer that is charged to a user: [true, user, call].
const chargedMark = "\x93\xc3"

func appendCharged(dst []byte, user string, call []byte) []byte {
	return value.AppendString(value.AppendString(append(dst, chargedMark...), user), call)
}

// splitTimer returns the user to whom a stored timer is charged, if any, and its call. They share
// the memory of val.
func splitTimer(val string) (user, call []byte) {
	if !strings.HasPrefix(val, chargedMark) {
		return nil, raw(val)
	}
	r := value.NewReader(raw(val))
	_, _ = r.Array() // state.Read has checked that it is a value
	_, _ = r.Next()
	name, _ := r.Next()
	text, _ := r.Next()
	return name.Bytes, text.Bytes
}

// charge is a change of Store.timersOf that is not committed.
type charge struct {
	mark int // of the space, before the change of the timer
	user string
	n    int
}

// chargeTimer adds n to the count of the user of a stored timer, before the space changes.
func (s *Store) chargeTimer(val string, n int) {
	user, _ := splitTimer(val)
	s.charge(string(user), n)
}

// charge adds n to the count of a user, unless that is empty, before the space changes.
func (s *Store) charge(user string, n int) {
	if user != "" {
		s.charges = append(s.charges, charge{s.space.Mark(), user, n})
		s.countTimers(user, n)
	}
}

// undoCharges undoes the charges since a mark of the space.
func (s *Store) undoCharges(mark int) {
	for n := len(s.charges); n > 0 && s.charges[n-1].mark >= mark; n-- {
		s.countTimers(s.charges[n-1].user, -s.charges[n-1].n)
		s.charges = s.charges[:n-1]
	}
}

// countTimers adds n to the count of a user, and for a visitor to those of its groups.
func (s *Store) countTimers(user string, n int) {
	if network, isVisitor := access.NetworkOf(user); isVisitor {
		s.countIn(network, n)
		s.countIn(access.Visitors, n)
	}
	s.countIn(user, n)
}

func (s *Store) countIn(user string, n int) {
	if s.timersOf[user] += n; s.timersOf[user] == 0 {
		delete(s.timersOf, user)
	}
}

// recountTimers derives timersOf from the space.
func (s *Store) recountTimers() {
	s.timersOf, s.charges = map[string]int{}, nil
	for t := range HeldTimers(s.live, nil) {
		if t.User != "" {
			s.countTimers(t.User, 1)
		}
		if t.waitsForRoom() {
			s.countTimers(waitingUser, 1)
		}
		for _, name := range t.counters() {
			s.countTimers(name, 1)
		}
	}
	for lo := ""; ; lo = s.page[len(s.page)-1].Key + "\x00" {
		if s.page = s.live.Page(s.page[:0], timersAt, lo, "", pageSize); len(s.page) == 0 {
			return
		}
		for _, p := range s.page {
			if user, _ := splitTimer(p.Val); len(user) > 0 {
				s.countTimers(string(user), 1)
			}
		}
	}
}
