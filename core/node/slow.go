package node

import (
	"slices"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

const (
	// slowSlots is the number of users of a machine who can have query workers of their own.
	slowSlots = 3
	// slowQuery is the mean time of a user's queries from which they delay those of others.
	slowQuery = core.Instant(1e6)
	// maxDebt bounds slot.debt.
	maxDebt = 1000 * slowQuery
	// maxTimed bounds the queries between two readings of the clock.
	maxTimed = 32
)

// slowUsers are the users of a machine whose queries are slow. Each has a slot with query workers
// of its own, so that no other query waits behind theirs. It has one less than the other users
// share, which leaves them a processor.
type slowUsers struct {
	names atomic.Pointer[[slowSlots]string] // of the slots; nil: no slot has a user

	mu      sync.Mutex
	slots   [slowSlots]slot
	wasUsed bool
}

// slot is a place for a slow user.
type slot struct {
	user string       // empty: none
	debt core.Instant // the time of the user's queries beyond slowQuery each; at zero, the user leaves
	jobs int          // that have not ended; until then, no other user gets the slot
	turn int          // the worker that got the last job
}

// has reports whether a user has a slot.
func (s *slowUsers) has(user string) bool {
	names := s.names.Load()
	return names != nil && user != "" && slices.Contains(names[:], user)
}

// account records that n queries of a user have taken a time. A new slow user takes the idle slot
// with the least debt.
func (s *slowUsers) account(user string, n int, took core.Instant) {
	excess := took - core.Instant(n)*slowQuery
	if user == "" || excess <= 0 && !s.has(user) {
		return
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	var own *slot
	for i := range s.slots {
		if o := &s.slots[i]; o.user == user {
			own = o
			break
		} else if o.jobs == 0 && excess > 0 && (own == nil || o.debt < own.debt) {
			own = o
		}
	}
	if own == nil {
		return
	}
	if own.user != user {
		own.user, own.debt = user, 0
	}
	if own.debt = min(max(own.debt+excess, 0), maxDebt); own.debt == 0 {
		own.user = ""
	}
	var names [slowSlots]string
	for i := range s.slots {
		names[i] = s.slots[i].user
	}
	s.names.Store(&names)
	if names == [slowSlots]string{} {
		s.names.Store(nil)
	}
}

// begin counts a job of a user, and returns the Number of its worker and the function that ends it.
// A user who has just lost the slot gets the worker after those of the slots.
func (s *slowUsers) begin(user string, workers int) (number uint64, end func()) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.wasUsed = true
	i := slices.IndexFunc(s.slots[:], func(o slot) bool { return o.user == user })
	if i < 0 {
		return uint64((1 + slowSlots) * workers), func() {}
	}
	own := &s.slots[i]
	own.jobs, own.turn = own.jobs+1, (own.turn+1)%max(workers-1, 1)
	return uint64((1+i)*workers + own.turn), func() {
		s.mu.Lock()
		defer s.mu.Unlock()
		own.jobs--
	}
}

// workers returns the workers that begin may have named.
func (s *slowUsers) workers(g core.GroupID, each int) (all []Worker) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for i := each; s.wasUsed && i <= (1+slowSlots)*each; i++ {
		all = append(all, Worker{WorkerQuery, g, uint64(i)})
	}
	return all
}

// takeSlow removes the queries of one slow user, if there are any, and returns them and the rest.
func (m *machine) takeSlow(queries []core.Request) (slow, rest []core.Request) {
	if m.slow.names.Load() == nil {
		return nil, queries
	}
	var user string
	rest = slices.DeleteFunc(queries, func(q core.Request) bool {
		if user == "" && m.slow.has(q.User) {
			user = q.User
		}
		isSlow := user != "" && q.User == user
		if isSlow {
			slow = append(slow, q)
		}
		return isSlow
	})
	return slow, rest
}

// divertSlow gives the queries of slow users to their own workers, and leaves the others in t. The
// engine counts them as served, so that it holds no other query back for them.
func (m *machine) divertSlow(t *engine.Work) error {
	for {
		var slow []core.Request
		if slow, t.Queries = m.takeSlow(t.Queries); len(slow) == 0 {
			return nil
		}
		m.reportDiverted(slow)
		workers := m.handler.config.QueryWorkers
		for part := range slices.Chunk(slow, max(minShare, (len(slow)+workers-1)/workers)) {
			view, err := m.reader.View()
			if err != nil {
				return err
			}
			m.answerSlow(part, view, t.Leader, m.at.Index)
		}
	}
}

// reportDiverted makes the engine count queries as served.
func (m *machine) reportDiverted(queries []core.Request) {
	waited := engine.Waited(queries)
	m.handler.workers.Go(Worker{WorkerQuery, m.group, m.queryWorker}, func() func() {
		return func() { m.reportServed(waited, nil) } // only the handler may
	})
}

// answerSlow answers the queries of one slow user on a worker of that user, and releases the view.
func (m *machine) answerSlow(
	queries []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	user, clock := queries[0].User, m.handler.config.Clock
	number, end := m.slow.begin(user, m.handler.config.QueryWorkers)
	m.handler.workers.Go(Worker{WorkerQuery, m.group, number}, func() func() {
		began := clock.Now()
		m.answer(queries, view, leader, index)
		view.Release()
		m.slow.account(user, len(queries), clock.Now()-began)
		end()
		return nil
	})
}

// answerTimed answers queries on a shared worker, and releases the view. It times the queries of
// users, and leaves the rest of those of one slow user to answerSlow.
func (m *machine) answerTimed(
	queries []core.Request, view core.View, leader core.NodeID, index core.Index,
) {
	var slow []core.Request
	var began core.Instant
	clock := m.handler.config.Clock
	if queries[0].User != "" {
		began = clock.Now()
	}
	for most := 1; len(queries) > 0 && queries[0].User != ""; most = min(4*most, maxTimed) {
		user, n := queries[0].User, 1
		if slow == nil && m.slow.has(user) {
			slow, queries = m.takeSlow(queries)
			continue
		}
		for n < min(most, len(queries)) && queries[n].User == user {
			n++
		}
		m.answer(queries[:n], view, leader, index)
		now := clock.Now()
		m.slow.account(user, n, now-began)
		queries, began = queries[n:], now
	}
	m.answer(queries, view, leader, index)
	if slow == nil {
		view.Release()
		return
	}
	m.answerSlow(slow, view, leader, index)
}
