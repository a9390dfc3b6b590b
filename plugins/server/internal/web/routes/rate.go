package routes

import (
	"net/netip"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
)

const (
	// maxHosts bounds the hosts and networks that are counted separately in one period of the
	// limiter. Further ones count as one.
	maxHosts = 65_536
	// defaultBurst is the time whose requests may arrive at once under a default rate of visitors.
	defaultBurst = 10 * time.Second
	// modestShare: a host that uses less than 1/modestShare of a rate of the node holds none of it.
	modestShare = 16
	// fewRequests is how many requests a host or a network may hold without a share.
	fewRequests = 4
)

// pace is a rate, and how many requests may arrive at once. The zero value is no limit.
type pace struct {
	each  time.Duration // between two requests
	burst time.Duration // the requests of this time may arrive at once
}

// paceOf returns the pace for a field of Rate.
func paceOf(rate, otherwise int, burst time.Duration) pace {
	switch {
	case rate < 0:
		return pace{}
	case rate == 0:
		return pace{time.Second / time.Duration(otherwise), burst}
	}
	return pace{time.Second / time.Duration(rate), time.Second}
}

// bucket is a token bucket. Its value is the time at which it is full again.
type bucket core.Instant

// take returns the bucket after a request, or how long the request has to wait.
func (b bucket) take(now core.Instant, p pace) (_ bucket, wait time.Duration) {
	next := max(b, bucket(now)) + bucket(p.each)
	if wait = time.Duration(next-bucket(now)) - p.burst; wait > 0 {
		return b, wait
	}
	return next, 0
}

// work is what a request asks of the machine.
type work uint8

const (
	queryWork work = iota
	commandWork
	noWork // the node answers it
)

// use is what a host or a network has used of the rates.
type use struct {
	own bucket // of Rate.Host; a network has none
	// held is its part of the node's bucket for each work. That drains modestShare times slower.
	held [noWork]bucket
}

// hold adds a request to a part of the node's bucket, which is used until all. It reports whether
// the part is then within its share of so many eighths of that bucket: see core.ExceedsShare.
func (b *bucket) hold(now core.Instant, p pace, all bucket, eighths int64) bool {
	own := min(time.Duration(max(*b-bucket(now), 0))/modestShare+p.each, p.burst)
	*b = bucket(now) + bucket(own*modestShare)
	return own <= fewRequests*p.each ||
		!core.ExceedsShare(int64(own), int64(all-bucket(now)), int64(p.burst)/8*eighths)
}

// limiter enforces a Rate. A request that is refused counts against nothing.
type limiter struct {
	host, webhook pace
	node          [noWork + 1]pace
	clock         core.Clock

	mu       sync.Mutex
	all      [noWork + 1]bucket
	webhooks map[string]bucket // by the names in the configuration

	// The hosts and networks that were seen since rotated, and in the period before. A period is the
	// burst of a host, so older buckets are full.
	hosts, earlier map[netip.Prefix]use
	rotated        core.Instant
}

func newLimiter(r Rate, clock core.Clock) *limiter {
	return &limiter{
		host:    paceOf(r.Host, defaultHost, defaultBurst),
		webhook: paceOf(r.Webhooks, defaultWebhooks, time.Second),
		node: [...]pace{
			queryWork:   paceOf(r.Queries, defaultQueries, defaultBurst),
			commandWork: paceOf(r.Commands, defaultCommands, defaultBurst), noWork: {},
		},
		clock: clock, webhooks: map[string]bucket{}, rotated: clock.Now(),
		hosts: map[netip.Prefix]use{}, earlier: map[netip.Prefix]use{},
	}
}

// admit counts a request of a host, or returns how long it has to wait. Without a rate for hosts,
// they have no shares of the rates of the node either.
func (l *limiter) admit(host netip.Addr, w work) (wait time.Duration) {
	if l.host == (pace{}) && l.node[w] == (pace{}) {
		return 0
	}
	l.mu.Lock()
	defer l.mu.Unlock()
	now, p := l.clock.Now(), l.node[w]
	all, nodeWait := l.all[w].take(now, p)
	if l.host == (pace{}) {
		l.all[w] = all
		return nodeWait
	}
	if time.Duration(now-l.rotated) >= l.host.burst {
		clear(l.earlier)
		l.hosts, l.earlier, l.rotated = l.earlier, l.hosts, now
	}
	key, u := l.useOf(netip.PrefixFrom(host, host.BitLen()))
	if u.own, wait = u.own.take(now, l.host); wait > 0 || nodeWait > 0 {
		return max(wait, nodeWait)
	}
	if p != (pace{}) {
		network, n := l.useOf(networkOf(host))
		if !u.held[w].hold(now, p, all, 7) || !n.held[w].hold(now, p, all, 8) {
			return p.each
		}
		l.hosts[network] = n
	}
	l.hosts[key], l.all[w] = u, all
	return 0
}

// useOf returns the use of a host or a network, and the key under which it counts.
func (l *limiter) useOf(key netip.Prefix) (netip.Prefix, use) {
	u, isKnown := l.hosts[key]
	switch {
	case isKnown:
		return key, u
	case len(l.hosts) >= maxHosts:
		return netip.Prefix{}, l.hosts[netip.Prefix{}]
	}
	return key, l.earlier[key]
}

// networkOf returns the network of a host, as access.NetworkOf does for its account.
func networkOf(host netip.Addr) netip.Prefix {
	if host.Is6() {
		return netip.PrefixFrom(host, 48).Masked()
	}
	return netip.PrefixFrom(host, 24).Masked()
}

// admitWebhook counts a verified request, or returns how long it has to wait.
func (l *limiter) admitWebhook(name string) (wait time.Duration) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.webhooks[name], wait = l.webhooks[name].take(l.clock.Now(), l.webhook)
	return wait
}
