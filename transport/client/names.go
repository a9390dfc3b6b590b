package client

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/lookup"
)

const (
	// maxOfNames bounds the endpoints that are addresses of names. The rest of MaxEndpoints is for
	// those that the client learns.
	maxOfNames = MaxEndpoints / 2
	// A name is looked up again after a failure, and with a request for a status, if its last lookup
	// is at least so old.
	ageAfterFailure, ageWithStatus = time.Second, 5 * time.Second
	// samplePause is the least time between two choices from the same answer.
	samplePause = 250 * time.Millisecond
	// familyTime is how long the choice of a cluster waits for IPv6 addresses of a name if only IPv4
	// addresses answer, and the other way round. Package net waits as long.
	familyTime = 300 * time.Millisecond
)

// name is an endpoint of Config whose host has to be looked up. It stays in the rotation until it
// has several addresses. Then it is split: an endpoint for each address takes its place. A request
// whose Target is the name goes to the first address that answers. Client.mu guards a name.
type name struct {
	endpoint, host string
	limit          int // of its endpoints

	ips     []string // the answer that the rotation reflects; nil: none yet
	applied time.Time
	changes uint64 // Resolver.Changes at that time
	isSplit bool
	isExact bool // the rotation has all of ips, and no other address of the name
}

// namesIn returns the names among the endpoints of Config. It returns none if there is no room to
// split them; each then stands for the first of its addresses that answers.
func namesIn(rotation []*endpoint) (names []*name) {
	for _, e := range rotation {
		if host, ok := lookup.HostOf(e.address); ok {
			names = append(names, &name{endpoint: e.address, host: host})
		}
	}
	room := min(maxOfNames, MaxEndpoints-len(rotation))
	if room < 2*len(names) {
		return nil
	}
	for _, n := range names {
		n.limit = room / len(names)
	}
	return names
}

// inheritNames makes a new client follow the split names of c of which it has all addresses.
func (c *Client) inheritNames(other *Client) {
	c.mu.Lock()
	defer c.mu.Unlock()
	b := &other.endpoints
	for _, n := range c.endpoints.names {
		lacksOne := slices.ContainsFunc(c.endpoints.rotation, func(e *endpoint) bool {
			return e.name == n.endpoint && e.configured && b.byAddress[e.address] == nil
		})
		if n.isSplit && !lacksOne {
			b.names = slices.DeleteFunc(b.names, func(o *name) bool { return o.endpoint == n.endpoint })
			b.names = append(b.names, &name{
				endpoint: n.endpoint, host: n.host, limit: n.limit, isSplit: true,
			})
		}
	}
}

// isSplit reports whether an endpoint is a split name, or one of its addresses.
func (b *endpoints) isSplit(address string) bool {
	return slices.ContainsFunc(b.names, func(n *name) bool {
		of, _ := lookup.Split(address)
		return n.isSplit && n.endpoint == of
	})
}

// refreshNames begins a lookup of each name whose last one has an age, and follows the answers that
// have arrived. The caller holds mu.
func (c *Client) refreshNames(age time.Duration) {
	for _, n := range c.endpoints.names {
		if c.config.dialer.isResolved(n.endpoint) && !c.isClosing {
			c.config.dialer.resolver.Refresh(n.host, age)
		}
	}
	c.followNames()
}

// followNames brings the rotation up to date with the last answers. A name without an answer keeps
// its endpoints. The caller holds mu.
func (c *Client) followNames() {
	d := c.config.dialer
	for _, n := range c.endpoints.names {
		changes := d.resolver.Changes()
		isCurrent := n.changes == changes && (n.isExact || time.Since(n.applied) < samplePause)
		if isCurrent || !d.isResolved(n.endpoint) {
			continue
		}
		ips := d.resolver.Last(n.host)
		if ips == nil {
			continue
		}
		wasSplit := n.isSplit
		n.isSplit = wasSplit || lookup.AreSeveral(ips) || c.hasMoved(n, ips)
		n.ips, n.applied, n.changes, n.isExact = ips, time.Now(), changes, true
		if n.isSplit {
			c.replaceAddresses(n, !wasSplit)
		}
	}
}

// hasMoved reports whether a name that is not split has another address now, while a connection to
// the former one may last. The node there may have been removed.
func (c *Client) hasMoved(n *name, ips []string) bool {
	e := c.endpoints.byAddress[n.endpoint]
	return n.ips != nil && !lookup.IsSameSet(n.ips, ips) && (c.usesTrunks || e.connected())
}

// replaceAddresses puts the addresses of a split name into the rotation. A former address stays,
// without a vote, while its connection works: a name server may return only some addresses.
func (c *Client) replaceAddresses(n *name, isFirst bool) {
	b := &c.endpoints
	var current []*endpoint
	for _, address := range c.sample(n) {
		if e := b.find(address); e != nil {
			current = append(current, e)
			c.enlist(e, isFirst)
		}
	}
	n.isExact = len(current) == len(n.ips)
	if len(current) == 0 {
		return // all endpoints are in use
	}
	for _, e := range slices.Clone(b.rotation) {
		if e.name != n.endpoint || slices.Contains(current, e) {
			continue
		}
		e.configured = false
		if e.connected() && !e.isDown() {
			n.isExact = false
			continue
		}
		if b.rotation[b.home] == e {
			b.home = slices.Index(b.rotation, current[0])
		}
		e.member = 0
		b.retire(e)
	}
}

// sample returns the endpoints for the addresses of a name, in random order. If there are too many,
// it prefers those in use that work, and then those that have not failed lately.
func (c *Client) sample(n *name) []string {
	const working, untried, failing = 0, 1, 2
	addresses := make([]string, len(n.ips))
	for i, ip := range slices.Sorted(slices.Values(n.ips)) {
		addresses[i] = lookup.Join(n.endpoint, ip)
	}
	c.random.Shuffle(len(addresses), func(i, j int) {
		addresses[i], addresses[j] = addresses[j], addresses[i]
	})
	rank := func(address string) int {
		switch e := c.endpoints.byAddress[address]; {
		case e != nil && e.isDown():
			return failing
		case e != nil && e.configured:
			return working
		}
		return untried
	}
	slices.SortStableFunc(addresses, func(a, b string) int { return rank(a) - rank(b) })
	return addresses[:min(len(addresses), n.limit)]
}

// enlist adds an address of a name to the rotation, as an endpoint of Config. A running choice of a
// cluster asks the first addresses of a name too, and begins its time again.
func (c *Client) enlist(e *endpoint, isFirst bool) {
	b := &c.endpoints
	e.configured = true
	if slices.Contains(b.rotation, e) {
		return
	}
	b.rotation = append(b.rotation, e)
	if isFirst && b.count != nil && !c.isClosing && e.dialing == nil && !e.connected() {
		b.count.began = time.Now()
		c.startDial(e)
	}
}

// splitKey is the key of a func() bool in the context of a dial. The dial calls it for a name with
// several addresses, and ends with a *severalError if it returns true.
type splitKey struct{}

// withSplit returns a context in which the dial of e ends once e is split, unless e is a Target.
func (c *Client) withSplit(ctx context.Context, e *endpoint) context.Context {
	return context.WithValue(ctx, splitKey{}, func() bool {
		c.mu.Lock()
		defer c.mu.Unlock()
		c.followNames()
		b := &c.endpoints
		return !e.isTarget && b.isSplit(e.address) && !slices.Contains(b.rotation, e)
	})
}

// awaitLookup waits until the host of an endpoint has an address, and reports whether it has.
func (c *Client) awaitLookup(ctx context.Context, endpoint string) bool {
	host, _ := lookup.HostOf(endpoint)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(c.lasting, cancel)()
	_, err := c.config.dialer.resolver.LookupHost(ctx, host)
	return err == nil
}

// alias returns the endpoint under which a name has the address ip:port, or else the address.
func (b *endpoints) alias(address string) string {
	if len(b.names) == 0 || b.byAddress[address] != nil {
		return address
	}
	for _, e := range b.rotation {
		if _, at := lookup.Split(e.address); at == address {
			return e.address
		}
	}
	return address
}

// voter is a node that has answered at an address of a name.
type voter struct {
	name   string
	node   core.NodeID
	origin Origin
}

// voters has the nodes that were counted in a choice.
type voters map[voter]bool

// add reports whether an answer counts. A node has one vote for all its addresses of a name, such
// as one of IPv4 and one of IPv6.
func (vs voters) add(e *endpoint, node core.NodeID, o Origin) bool {
	v := voter{e.name, node, o}
	isRepeated := vs[v] && node != 0
	vs[v] = true
	return !isRepeated
}

// lacksOnlyOneFamily reports whether each endpoint that is being dialed is an address of a name
// that has answered, but only in the other version of IP.
func (b *endpoints) lacksOnlyOneFamily() bool {
	isIPv6 := func(e *endpoint) bool { return strings.HasPrefix(e.address, "[") }
	for _, e := range b.rotation {
		if e.dialing == nil {
			continue
		}
		var inSame, inOther bool
		for _, o := range b.rotation {
			if o.name == e.name && o.connected() {
				inSame, inOther = inSame || isIPv6(o) == isIPv6(e), inOther || isIPv6(o) != isIPv6(e)
			}
		}
		if inSame || !inOther {
			return false
		}
	}
	return true
}
