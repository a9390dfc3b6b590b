package routes

import (
	"net/netip"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

// maxHosts bounds the hosts that are counted separately in one second. Further ones count as one.
const maxHosts = 16_384

// bucket is a token bucket that holds the requests of one second. Its value is the time at which it
// is full again, which is at most a second ahead.
type bucket core.Instant

// take returns the bucket after a request, or how long the request has to wait.
func (b bucket) take(now core.Instant, rate int) (_ bucket, wait time.Duration) {
	if rate < 0 {
		return b, 0
	}
	next := max(b, bucket(now)) + bucket(time.Second/time.Duration(rate))
	if wait = time.Duration(next-bucket(now)) - time.Second; wait > 0 {
		return b, wait
	}
	return next, 0
}

// limiter enforces a Rate. A request that is refused counts against nothing.
type limiter struct {
	rate  Rate
	clock core.Clock

	mu                sync.Mutex
	commands, queries bucket
	webhooks          map[string]bucket // by the names in the configuration

	// The hosts that were seen since rotated, and in the second before. Older buckets are full.
	hosts, earlier map[netip.Addr]bucket
	rotated        core.Instant
}

func newLimiter(r Rate, clock core.Clock) *limiter {
	return &limiter{
		rate: r.withDefaults(), clock: clock, webhooks: map[string]bucket{}, rotated: clock.Now(),
		hosts: map[netip.Addr]bucket{}, earlier: map[netip.Addr]bucket{},
	}
}

// work is what a request asks of the machine.
type work uint8

const (
	noWork work = iota // the node answers it
	queryWork
	commandWork
)

// admit counts a request of a host, or returns how long it has to wait.
func (l *limiter) admit(host netip.Addr, w work) time.Duration {
	l.mu.Lock()
	defer l.mu.Unlock()
	now := l.clock.Now()
	if time.Duration(now-l.rotated) >= time.Second {
		clear(l.earlier)
		l.hosts, l.earlier, l.rotated = l.earlier, l.hosts, now
	}
	if _, isKnown := l.hosts[host]; !isKnown && len(l.hosts) >= maxHosts {
		host = netip.Addr{}
	}
	shared, rate := &l.commands, -1
	switch w {
	case commandWork:
		rate = l.rate.Commands
	case queryWork:
		shared, rate = &l.queries, l.rate.Queries
	}
	own, hostWait := max(l.hosts[host], l.earlier[host]).take(now, l.rate.Host)
	all, nodeWait := shared.take(now, rate)
	if hostWait == 0 && nodeWait == 0 {
		l.hosts[host], *shared = own, all
	}
	return max(hostWait, nodeWait)
}

// admitWebhook counts a verified request, or returns how long it has to wait.
func (l *limiter) admitWebhook(name string) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.webhooks[name], wait = l.webhooks[name].take(l.clock.Now(), l.rate.Webhooks)
	return wait
}
