package native

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// ownBytes are the bytes of a connection's buffers that do not count. Most connections never need
	// more, and so never update the budget.
	ownBytes = 64 << 10
	// stallTime is the time without progress after which a client is slow, however little it holds.
	stallTime = 100 * time.Millisecond
	// dropPause is the time between two searches for slow clients.
	dropPause = 10 * time.Millisecond
)

// DefaultMaxHeldBytes is the largest default of Config.MaxHeldBytes.
const DefaultMaxHeldBytes = 256 << 20

var errSlowest = errors.New("client is the slowest while all clients exceed their buffer limit")

// budget bounds the buffers of all connections together, with those of other APIs: queued replies
// and partly received requests.
//
// Beyond limit, dropSlowClients drops the slowest clients until 1/4 of limit is free. Until it has,
// a connection that queues more than keptBytes while used > 5/4·limit is dropped at once.
type budget struct {
	*core.Budget
	dropped atomic.Uint64 // clients
	full    chan struct{} // holds one element when used may exceed limit
}

// add adds n, which may be negative, to the used bytes.
func (b *budget) add(n int) {
	if b.Add(n) > b.Limit() && n > 0 {
		select {
		case b.full <- struct{}{}:
		default:
		}
	}
}

// updateBudget updates the budget with the current size of the connection's buffers.
func (c *conn) updateBudget() {
	held := max(0, c.pending+cap(c.out)+cap(c.spare)+c.writing+c.arriving-ownBytes)
	if held != c.held {
		c.server.budget.add(held - c.held)
		c.held = held
	}
}

// dropSlowClients drops the slowest clients whenever the budget is exceeded.
func (s *Server) dropSlowClients() {
	for {
		select {
		case <-s.closing:
			return
		case <-s.budget.full:
			s.dropSlowest()
		}
		select {
		case <-s.closing:
			return
		case <-time.After(dropPause):
		}
	}
}

// usage is the memory of a connection and the time of the last progress of its client.
type usage struct {
	conn  *conn
	held  int
	since time.Time
}

func (s *Server) dropSlowest() {
	s.mu.Lock()
	usages := make([]usage, 0, len(s.conns))
	for c := range s.conns {
		usages = append(usages, usage{conn: c})
	}
	s.mu.Unlock()
	now := time.Now()
	for i := range usages {
		usages[i].held, usages[i].since = usages[i].conn.usage()
	}
	usages = slices.DeleteFunc(usages, func(b usage) bool {
		return b.held == 0 || b.since.IsZero() || b.held < keptBytes && now.Sub(b.since) < stallTime
	})
	slices.SortFunc(usages, func(a, b usage) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(b.held, a.held))
	})
	n, excess := 0, int(s.budget.Used()-s.budget.Limit()/4*3)
	freed := 0
	for ; n < len(usages) && freed < excess; n++ {
		usages[n].conn.close(errSlowest)
		freed += usages[n].held
	}
	if n > 0 {
		s.budget.dropped.Add(uint64(n))
		s.config.Logger.Warn("slow clients dropped", "clients", n, "bytes", freed,
			"limit", s.budget.Limit(), "slowest", usages[0].conn.link.RemoteAddr())
	}
}

// usage frees the unused buffers of the connection. It returns the size of the others and the time
// of the client's last progress; zero: the server does not wait for the client.
func (c *conn) usage() (held int, since time.Time) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.spare = nil; len(c.out) == 0 {
		c.out = nil
	}
	c.updateBudget()
	switch {
	case c.writing > 0:
		since = c.wroteAt
	case c.arriving > ownBytes:
		since = c.grewAt
	}
	return c.held, since
}
