package guard

import (
	"fmt"
	"maps"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// connectionsInUse is the unit of access.Quota.Connections.
const connectionsInUse = "connections with calls or streams"

// quotas holds the usage of the users who have a quota or a stream.
type quotas struct {
	mu    sync.Mutex
	users map[string]*usage
	swept int // the number of users after the last sweep
}

// usage is a user's use of this node.
type usage struct {
	bytes    atomic.Int64 // size of unanswered calls
	waiting  int64        // size of the commands that wait; see waits
	requests bucket
	polls    bucket // counts only those that had news

	// connections counts the unanswered calls, waiting commands and streams by remote address. An
	// idle connection counts for nobody: a pool or a proxy uses it for any user.
	connections map[string]int
}

// bucket is a token bucket. The zero value is full.
type bucket struct {
	used float64
	size float64
	at   core.Instant
}

// fill adds rate tokens for each second since the last call, and returns how many there are.
func (b *bucket) fill(now core.Instant, rate, size float64) float64 {
	if now > b.at {
		b.used, b.at = b.used-float64(now-b.at)/1e9*rate, now
	}
	b.used = max(b.used, 0)
	if size != b.size { // a lower quota begins without a debt
		b.used, b.size = min(b.used, size), size
	}
	return size - b.used
}

// wait returns the time until a bucket that was just filled has a token.
func (b *bucket) wait(rate float64) time.Duration {
	return time.Duration((b.used + 1 - b.size) / rate * float64(time.Second))
}

// isFull reports whether a bucket that refills within a second has all its tokens.
func (b *bucket) isFull(now core.Instant) bool {
	return b.size == 0 || b.fill(now, b.size, b.size) == b.size
}

// usageOf returns the usage of a user. Whenever their number has doubled, it forgets the users
// whose usage is that of a new one. The caller holds quotas.mu.
func (g *Guard) usageOf(user string, now core.Instant) *usage {
	q := &g.quotas
	if u := q.users[user]; u != nil {
		return u
	}
	if q.users == nil {
		q.users = map[string]*usage{}
	}
	if len(q.users) >= max(2*q.swept, firstSweep) {
		maps.DeleteFunc(q.users, func(_ string, u *usage) bool {
			return len(u.connections) == 0 && u.bytes.Load() == 0 && u.requests.isFull(now) &&
				u.polls.isFull(now) && u.waiting == 0
		})
		q.swept = len(q.users)
	}
	q.users[user] = &usage{connections: map[string]int{}}
	return q.users[user]
}

// settle ends the charge of a call that is answered.
func (g *Guard) settle(c *call, r *core.Reply) {
	c.usage.bytes.Add(-int64(len(c.request.Data)))
	updates := 0.0
	if c.isPoll && hasNews(r) {
		updates = updatesOf(&c.request, r)
	}
	g.quotas.mu.Lock()
	defer g.quotas.mu.Unlock()
	c.usage.connect(c.address(), -1)
	c.usage.polls.used += updates
}

// charge counts a call as n requests against the quota of its user, once. It may overdraw the
// bucket, which then takes longer to fill. A poll has a bucket of its own, and counts when it is
// answered. The error is an access.QuotaError.
func (g *Guard) charge(c *call, q access.Quota, now core.Instant, n int) error {
	if q == (access.Quota{}) || c.usage != nil {
		return nil
	}
	poll := pollOf(&c.request)
	if poll == tagsPoll {
		return nil
	}
	c.isPoll = q.Requests > 0 && poll != noPoll
	g.quotas.mu.Lock()
	defer g.quotas.mu.Unlock()
	u := g.usageOf(c.user, now)
	b, rate, unit := &u.requests, float64(q.Requests), "requests a second"
	if c.isPoll {
		b, rate, unit, n = &u.polls, rate*pollsPerRequest, "updates of streams a second", 0
	}
	size, held := int64(len(c.request.Data)), u.bytes.Load()
	switch {
	case !u.hasRoomFor(c.address(), q):
		return exceeded(c.user, q.Connections, connectionsInUse)
	case q.Bytes > 0 && held > 0 && held+size > q.Bytes: // a single request always fits
		return exceeded(c.user, q.Bytes, "bytes in flight")
	case q.Requests > 0 && b.fill(now, rate, rate) < 1:
		return core.WithRetryAfter(exceeded(c.user, int64(rate), unit), b.wait(rate))
	case q.Requests > 0:
		b.used += float64(n)
	}
	u.bytes.Add(size)
	u.connect(c.address(), 1)
	c.usage = u
	return nil
}

// hasRoomFor reports whether the user may have something in flight on a connection. A request
// without an address serves several clients, and counts for no connection.
func (u *usage) hasRoomFor(address string, q access.Quota) bool {
	return q.Connections == 0 || address == "" || u.connections[address] > 0 ||
		int64(len(u.connections)) < q.Connections
}

// connect adds n to what the user has in flight on a connection.
func (u *usage) connect(address string, n int) {
	if u.connections[address] += n; address == "" || u.connections[address] == 0 {
		delete(u.connections, address)
	}
}

func exceeded(user string, limit int64, unit string) error {
	return access.QuotaError(fmt.Sprintf("user %s exceeds the quota of %d %s", user, limit, unit))
}
