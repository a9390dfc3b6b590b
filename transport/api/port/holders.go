package port

import (
	"container/list"
	"net"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// fewConns is the number of connections that a holder keeps, however small the limit is.
const fewConns = 4

// How many tokens the port looks up for a new connection, and how many more if it is full.
const ownersPerAccept, ownersWhenFull = 4, 256

// holder is a user, a token whose owner is not known, or a host for its connections that have sent
// no credentials, or those of several users.
type holder struct {
	key   core.Credentials // of a host: only Address
	conns list.List        // oldest first

	unknown *list.Element // in Port.unknown; nil: not there
}

// hostOf returns the key of the holder of a connection without credentials.
func hostOf(c *conn) core.Credentials {
	host, _, _ := net.SplitHostPort(c.from)
	return core.Credentials{Address: host}
}

// endUser returns the key of a verified end user. No Credentials.Key has an Address.
func endUser(name string) core.Credentials { return core.Credentials{User: name, Address: "-"} }

// Claim counts the connection for the first user who sends a request over it.
func (c *conn) Claim(from *core.Credentials) {
	if c.isClaimed.Load() || c.isClaimed.Swap(true) {
		return
	}
	c.countFor(from.Key())
}

// Share counts the connection for its host from now on. It carries the calls of several users, so
// it must not be closed because one of them has too many.
func (c *conn) Share() {
	if c.isShared.Load() || c.isShared.Swap(true) {
		return
	}
	c.isClaimed.Store(true)
	c.countFor(hostOf(c))
}

// countFor moves a connection that has sent credentials to another holder.
func (c *conn) countFor(key core.Credentials) {
	p := c.port
	p.mu.Lock()
	defer p.mu.Unlock()
	p.hasUsers = true
	if c.isShared.Load() { // Claim may have run at the same time
		key = hostOf(c)
	}
	if c.holder != nil {
		p.release(c)
		p.hold(c, key)
	}
}

// hold counts a connection for a holder. The caller holds mu, as for the other methods here.
func (p *Port) hold(c *conn, key core.Credentials) {
	h := p.holders[key]
	if h == nil {
		h = &holder{key: key}
		p.holders[key] = h
		if p.config.Owners != nil && access.IsJWT(key.Token) {
			h.unknown = p.unknown.PushBack(h)
		}
	}
	c.holder, c.held = h, h.conns.PushBack(c)
	if p.holdsMany(h) {
		p.large[h] = true
	}
}

// release undoes hold, if that was called.
func (p *Port) release(c *conn) {
	h := c.holder
	if h == nil {
		return
	}
	h.conns.Remove(c.held)
	c.holder, c.held = nil, nil
	if !p.holdsMany(h) {
		delete(p.large, h)
	}
	if h.conns.Len() == 0 {
		delete(p.holders, h.key)
		if h.unknown != nil {
			p.unknown.Remove(h.unknown)
		}
	}
}

// findOwners looks up at most n tokens in turn, and counts the connections of those that are
// verified by now for their end users.
func (p *Port) findOwners(n int) {
	for range min(n, p.unknown.Len()) {
		h := p.unknown.Front().Value.(*holder)
		p.unknown.MoveToBack(h.unknown)
		owner := p.config.Owners.OwnerOf(h.key.Token)
		for owner != "" && h.conns.Len() > 0 {
			c := h.conns.Front().Value.(*conn)
			p.release(c)
			p.hold(c, endUser(owner))
		}
	}
}

// holdsMany reports whether a holder exceeds its share of a full port.
func (p *Port) holdsMany(h *holder) bool {
	n, limit := int64(h.conns.Len()), int64(p.config.MaxConns)
	return n > fewConns && core.ExceedsShare(n, limit, limit)
}

// displace closes the newest connection of the holder who has most, in favour of c, and reports
// whether it has. That holder must have more than the host of c will.
func (p *Port) displace(c *conn) bool {
	p.findOwners(ownersWhenFull)
	return p.displaceKnown(c)
}

// displaceKnown is displace without looking up tokens.
func (p *Port) displaceKnown(c *conn) bool {
	var victim *conn
	most := 1
	if own := p.holders[hostOf(c)]; own != nil {
		most += own.conns.Len()
	}
	for h := range p.large {
		if n := h.conns.Len(); n > most {
			victim, most = h.conns.Back().Value.(*conn), n
		}
	}
	if victim != nil {
		p.expel(victim, false)
	}
	return victim != nil
}
