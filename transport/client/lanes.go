package client

import (
	"bytes"
	"cmp"
	"fmt"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// The beginnings of the queries by which streams wait for the log.
const eventsQuery, newsQuery = "\x95\xa7@events", "\x93\xa5@news"

// sharer returns the user in whose shares a task counts, or an empty string. The query by which all
// streams of a gateway wait for the log has the credentials of any of them, and no address.
func (t *task) sharer() string {
	if t.user == "" || t.user == "@" {
		return ""
	}
	from, data := t.request.Credentials, t.request.Data
	if from != nil && from.Address == "" &&
		(bytes.HasPrefix(data, []byte(eventsQuery)) || bytes.HasPrefix(data, []byte(newsQuery))) {
		return ""
	}
	return cmp.Or(t.owner, t.user)
}

// pendingShares divides Config.MaxPending among the users on whose behalf a client sends. It counts
// only the calls beyond the first eighth.
type pendingShares struct {
	mu   sync.Mutex
	held map[string]int64
}

// admit returns an error unless there is room for a call that is one of so many pending ones.
func (a *call) admit(pending int64) error {
	limit, s := int64(a.client.config.MaxPending), &a.client.shares
	if pending > limit {
		return core.ErrBusy
	}
	if pending <= limit/8 || a.task.sharer() == "" {
		return nil
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	user := a.task.sharer()
	own := s.held[user]
	if own > 0 && core.ExceedsShare(own+1, pending, limit) {
		return access.QuotaError(fmt.Sprintf("the user has more than a share of the %d requests that "+
			"may be open at the gateway", limit))
	}
	s.held[user], a.isCounted = own+1, true
	return nil
}

// release undoes call.admit.
func (s *pendingShares) release(user string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.held[user]--; s.held[user] == 0 {
		delete(s.held, user)
	}
}

// lane is one user's part of the window of a connection. conn.mu guards it.
//
// Invariant: it is in lanes.byUser while it has an exchange, and in lanes.delayed while one is
// deferred.
type lane struct {
	user     string
	admitted int64       // exchanges that wait, are in flight, or are owed
	deferred []*exchange // beyond its share, oldest first
}

// lanes divides the window of a connection among users. A user's exchanges beyond the share wait
// until there is room, and those of others pass them. The first eighth of the window is not counted
// by user.
type lanes struct {
	byUser  map[string]*lane
	delayed []*lane
	// owed has the exchanges of users that were sent and given up. Each keeps its place in the window
	// of the server until that replies. The lane may be nil.
	owed map[uint64]*lane
}

// load returns the exchanges that have a place in the window, or will get the next ones.
func (c *conn) load() int64 {
	return int64(c.flight.count + len(c.waiting) - c.head + len(c.lanes.owed))
}

// fits reports whether a lane has room for another exchange.
func (c *conn) fits(l *lane) bool {
	return l.admitted == 0 || !core.ExceedsShare(l.admitted+1, c.load()+1, int64(c.welcome.Window))
}

// defers counts a new exchange of a user, and reports whether it has to wait in its lane.
func (c *conn) defers(x *exchange) bool {
	if len(c.lanes.delayed) == 0 && c.load() < int64(c.welcome.Window/8) {
		return false
	}
	l := c.lanes.byUser[x.user]
	if l == nil {
		l = &lane{user: x.user}
		c.lanes.byUser[x.user] = l
	}
	x.lane = l
	if len(l.deferred) == 0 && c.fits(l) {
		l.admitted++
		return false
	}
	if l.deferred = append(l.deferred, x); len(l.deferred) == 1 {
		c.lanes.delayed = append(c.lanes.delayed, l)
	}
	return true
}

// promote moves deferred exchanges to those that wait, as far as their lanes have room.
func (c *conn) promote() {
	c.lanes.delayed = slices.DeleteFunc(c.lanes.delayed, func(l *lane) bool {
		for len(l.deferred) > 0 && c.fits(l) {
			c.waiting = append(c.waiting, l.deferred[0])
			l.deferred[0] = nil
			l.deferred = l.deferred[1:]
			l.admitted++
		}
		return len(l.deferred) == 0
	})
}

// leave ends an admitted exchange of a lane, which may be nil.
func (s *lanes) leave(l *lane) {
	if l != nil {
		l.admitted--
		s.forgetIfIdle(l)
	}
}

func (s *lanes) forgetIfIdle(l *lane) {
	if l.admitted == 0 && len(l.deferred) == 0 {
		delete(s.byUser, l.user)
	}
}

// repay ends an exchange that was given up, if one with this id is owed.
func (s *lanes) repay(id uint64) {
	if l, ok := s.owed[id]; ok {
		delete(s.owed, id)
		s.leave(l)
	}
}

// removeDeferred removes the deferred exchanges for which isOver returns true.
func (s *lanes) removeDeferred(isOver func(*exchange) bool) {
	s.delayed = slices.DeleteFunc(s.delayed, func(l *lane) bool {
		l.deferred = slices.DeleteFunc(l.deferred, isOver)
		s.forgetIfIdle(l)
		return len(l.deferred) == 0
	})
}
