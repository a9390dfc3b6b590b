package native

import (
	"cmp"
	"errors"
	"slices"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/api"
)

const (
	// ownBytes are the bytes of a connection's buffers that do not count. Most connections never need
	// more, and so never update the budget.
	ownBytes = 16 << 10
	// stepBytes is the unit in which a connection counts, so that few requests change the count.
	stepBytes = 8 << 10
	// requestBytes is the memory for a request in flight, beside its data.
	requestBytes = 256
	// freeBytes is the size up to which a reply is not refused: the refusal would be no smaller.
	freeBytes = 256
	// lookPause is the longest time until the server notices that another API was refused memory.
	lookPause = time.Second
	// stallTime is the time without progress after which a client is slow.
	stallTime = 500 * time.Millisecond
	// dropPause is the time between two searches for slow clients.
	dropPause = 10 * time.Millisecond
)

var errSlowest = errors.New("slowest client dropped: the clients together exceed the buffer limit")

// budget bounds the buffers of all connections together, with those of other APIs: queued replies,
// and requests from their first byte to their reply. What does not fit is refused, see core.Hold.
// After a refusal, dropSlowClients drops the slowest clients until there is room again.
type budget struct {
	*core.Budget
	dropped atomic.Uint64 // number of dropped clients
	refused atomic.Uint64 // number of replies that checkBacklog has refused
	full    chan struct{} // holds one element when the budget may be full
}

// refusals returns how often a client of any API was refused memory.
func (b *budget) refusals() uint64 { return b.Refusals() + b.refused.Load() }

// wake makes dropSlowClients look at the connections.
func (b *budget) wake() {
	select {
	case b.full <- struct{}{}:
	default:
	}
}

// counted returns what the connection counts in the budget if it has n more bytes.
func (c *conn) counted(n int) int {
	n += c.pendingRoom + cap(c.out) + cap(c.spare) + c.writing + c.arriving + c.asked
	if c.trunk != nil {
		return n // channels are too many to have ownBytes each
	}
	return max(0, n-ownBytes+stepBytes-1) / stepBytes * stepBytes
}

// updateBudget updates the budget with the current size of the connection's buffers.
func (c *conn) updateBudget() {
	before := c.held.Bytes()
	if n := c.counted(0); n != before {
		c.held.Set(n)
		if b := &c.server.budget; n > before && b.Used() > b.Limit() {
			b.wake()
		}
	}
}

// take counts n more bytes for a request or reply of a size, until the next updateBudget. kind is
// that of the request which is answered, and core.RequestQuery if nothing was carried out.
func (c *conn) take(kind core.RequestKind, n, size int) error {
	more := c.counted(n) - c.held.Bytes()
	if more <= 0 {
		return nil
	}
	err := api.TakeReply(&c.held, kind, more, size)
	if b := &c.server.budget; err != nil || b.Used() > b.Limit() {
		b.wake()
	}
	return err
}

// checkBacklog refuses n more bytes for the reply to a query if the connection has queued replies
// beyond the share that a user would have: see core.Hold. Anonymous clients have no other share.
// Those that read nothing would take all that is freed, one after the other, and the query workers
// would be busy with copying replies that are dropped later.
func (c *conn) checkBacklog(kind core.RequestKind, n int) error {
	b, own := &c.server.budget, c.pendingRoom+cap(c.out)+c.writing+n
	if kind != core.RequestQuery || len(c.out) == 0 ||
		!core.ExceedsShare(int64(own), b.Used()+int64(n), b.Limit()/8*6) {
		return nil
	}
	b.refused.Add(1)
	b.wake()
	return b.Refusal()
}

// Grow implements wire.Meter.
func (c *conn) Grow(n, size int) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.held.Buffer(max(c.counted(n-c.arriving)-c.held.Bytes(), 0), size); err != nil {
		c.server.budget.wake()
		if size > core.SmallBytes {
			c.refused = size
		}
		return err
	}
	c.arriving, c.grewAt = n, time.Now()
	return nil
}

// rest delays the next request of a client that was refused a large one: see package pace. A
// connection that also carries other requests may be that of a gateway, and is read on.
func (c *conn) rest() {
	pause := c.server.pacer.Pause(c.refused)
	c.mu.Lock()
	isAlone := c.asked == 0 && c.users < severalUsers
	c.mu.Unlock()
	c.refused = 0
	if isAlone {
		_ = sleep.For(c.server.life, pause)
	}
}

// IsShort implements wire.Meter. Idle connections keep no buffers beyond half of the budget.
func (c *conn) IsShort() bool { return c.server.budget.Used() > c.server.budget.Limit()/2 }

// caller is the core.Caller of the requests of a connection that count alike.
type caller struct {
	*conn
	kind  core.RequestKind // core.RequestQuery for every read-only request
	bytes int
}

// sizeClasses are the sizes of data up to which requests share a caller, and so allocate none.
var sizeClasses = [...]int{128, 512, sharedBytes}

// callerFor returns the caller of a request. Its data counts twice: the service makes an entry or a
// frame of it.
func (c *conn) callerFor(r *core.Request) *caller {
	kind, callers := core.RequestCommand, &c.callers[0]
	if r.Kind.IsReadOnly() {
		kind, callers = core.RequestQuery, &c.callers[1]
	}
	for i, size := range sizeClasses {
		if len(r.Data) <= size {
			if callers[i].conn == nil {
				callers[i] = caller{c, kind, requestBytes + 2*size}
			}
			return &callers[i]
		}
	}
	return &caller{c, kind, requestBytes + 2*len(r.Data)}
}

// admitBatch counts the requests of the batch until their replies, and moves those for which there
// is no room to the answers. The caller holds mu.
func (c *conn) admitBatch() {
	n := 0
	for i := range c.batch {
		r := &c.batch[i]
		to := c.callerFor(r)
		if err := c.take(core.RequestQuery, to.bytes, len(r.Data)); err != nil {
			c.refuse(r.Token, err)
			continue
		}
		c.asked += to.bytes
		r.Caller = to
		c.batch[n] = *r
		n++
	}
	clear(c.batch[n:])
	c.batch = c.batch[:n]
}

// dropSlowClients drops the slowest clients whenever the budget is exceeded, or has refused a
// client of any API.
func (s *Server) dropSlowClients() {
	look := time.NewTicker(lookPause)
	defer look.Stop()
	for refusals := s.budget.refusals(); ; {
		select {
		case <-s.life.Done():
			return
		case <-s.budget.full:
		case <-look.C:
		}
		if now := s.budget.refusals(); now != refusals || s.budget.Used() > s.budget.Limit() {
			refusals = now
			s.dropSlowest()
		}
		if sleep.For(s.life, dropPause) != nil {
			return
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
		return b.held == 0 || b.since.IsZero() || now.Sub(b.since) < stallTime
	})
	slices.SortFunc(usages, func(a, b usage) int {
		return cmp.Or(a.since.Compare(b.since), cmp.Compare(b.held, a.held))
	})
	used, goal := s.budget.Used(), s.budget.Limit()/4*3
	if used <= s.budget.Limit() { // a request was refused: see core.Hold.Buffer
		goal = s.budget.Limit() / 8 * 5
	}
	n, excess := 0, int(used-goal)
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

// usage frees the unused buffers of the connection and its channels. It returns the size of the
// others and the time of the client's last progress; zero: the server does not wait for the client.
func (c *conn) usage() (held int, since time.Time) {
	c.mu.Lock()
	c.freeBuffers()
	switch {
	case c.writing > 0:
		since = c.wroteAt
	case c.isPartial && c.arriving > ownBytes:
		since = c.grewAt
	}
	held, t := c.held.Bytes(), c.asTrunk
	c.mu.Unlock()
	if t != nil && !since.IsZero() { // otherwise the size is not needed
		for _, channel := range t.listChannels() {
			n, _ := channel.usage()
			held += n
		}
	}
	return held, since
}

// freeBuffers frees the buffers for replies that are not in use. The caller holds mu.
func (c *conn) freeBuffers() {
	c.spare = nil
	if len(c.out) == 0 {
		c.out = nil
	}
	c.updateBudget()
}
