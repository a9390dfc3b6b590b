package guard

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

const (
	// poolBytes is what the users of a machine share for their unanswered commands, and again for
	// their other calls. No queue below the guard holds less, so no user can fill one. Those queues
	// give a machine half as much once there are several, and so does a pool.
	poolBytes = 64 << 20
	// callBytes is what a call counts beside its data. 16,384 fill a pool, as they do the forwards.
	callBytes = 4 << 10
	// uncountedBytes is how much all calls together may hold before further ones count by user.
	uncountedBytes = poolBytes / 16
	// A visitor leaves 1/visitorReserve of what all visitors hold to the others among them.
	visitorReserve = 4
	// firstSweep is the size below which the idle users of a table are not removed.
	firstSweep = 1024
)

// shares divides the queues of the node among users: see core.ExceedsShare.
type shares struct {
	total atomic.Int64 // of all unanswered calls of users

	mu      sync.Mutex
	pools   map[poolKey]*atomic.Int64
	holders map[holderKey]*holder
	swept   int // the number of holders after the last sweep
}

type poolKey struct {
	group     core.GroupID
	isCommand bool
}

type holderKey struct {
	poolKey
	user string
}

// holder is what one user holds of one pool.
type holder struct {
	key   holderKey
	bytes atomic.Int64
	pool  *atomic.Int64
}

// weight returns what a call counts in a pool.
func (c *call) weight() int64 { return callBytes + int64(len(c.request.Data)) }

// share counts a call in the share of its user until it is answered, once. The error is an
// access.QuotaError.
func (b *batch) share(c *call) error {
	s, n := &b.guard.shares, c.weight()
	if c.isShared {
		return nil
	}
	c.isShared = true
	if s.total.Add(n) <= uncountedBytes {
		return nil
	}
	key := holderKey{poolKey{max(c.request.Group, core.DefaultGroup), c.request.Kind.IsCommand()},
		c.accountName()}
	if b.holder == nil || b.holder.key != key {
		b.holder, b.poolBytes = s.holderOf(key), poolBytes
		if len(b.guard.directory().Groups) > 0 {
			b.poolBytes /= 2
		}
	}
	c.holder = b.holder
	own, used := c.holder.bytes.Add(n), c.holder.pool.Add(n)
	if isVisitor(c.sender) {
		c.group = s.holderOf(holderKey{key.poolKey, access.Visitors})
		all := c.group.bytes.Add(n)
		if all > n && core.ExceedsShare(all, used, b.poolBytes) {
			return overShare(access.Visitors)
		}
		used += all / visitorReserve
	}
	if own > n && core.ExceedsShare(own, used, b.poolBytes) {
		return overShare(key.user)
	}
	return nil
}

func overShare(user string) error {
	return access.QuotaError(fmt.Sprintf("user %s has more than a share of the unanswered "+
		"requests of this node", user))
}

// release undoes batch.share.
func (s *shares) release(c *call) {
	n := c.weight()
	s.total.Add(-n)
	if c.holder != nil {
		c.holder.bytes.Add(-n)
		c.holder.pool.Add(-n)
	}
	if c.group != nil {
		c.group.bytes.Add(-n)
	}
}

// holderOf returns a holder, which it makes if there is none.
func (s *shares) holderOf(key holderKey) *holder {
	s.mu.Lock()
	defer s.mu.Unlock()
	h := s.holders[key]
	if h != nil {
		return h
	}
	if s.holders == nil || len(s.holders) >= max(2*s.swept, firstSweep) {
		s.sweep()
	}
	if s.pools[key.poolKey] == nil {
		s.pools[key.poolKey] = new(atomic.Int64)
	}
	h = &holder{key: key, pool: s.pools[key.poolKey]}
	s.holders[key] = h
	return h
}

// sweep forgets the holders and pools that hold nothing. A batch may still count its calls in one,
// which its user then has beside a new share until they are answered. The caller holds mu.
func (s *shares) sweep() {
	if s.holders == nil {
		s.holders = map[holderKey]*holder{}
	}
	maps.DeleteFunc(s.holders, func(_ holderKey, h *holder) bool { return h.bytes.Load() == 0 })
	s.pools, s.swept = map[poolKey]*atomic.Int64{}, len(s.holders)
	for key, h := range s.holders {
		s.pools[key.poolKey] = h.pool
	}
}
