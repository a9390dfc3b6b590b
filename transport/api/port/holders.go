package port

import (
	"container/list"
	"net"

	"github.com/tidelock-raft/tidelock/core"
)

// fewConns is the number of connections that a holder keeps, however small the limit is.
const fewConns = 4

// holder is a user, or a host for its connections that have sent no credentials.
type holder struct {
	key   core.Credentials // of a host: only Address
	conns list.List        // oldest first
}

// hostOf returns the key of the holder of a connection without credentials.
func hostOf(c *conn) core.Credentials {
	host, _, _ := net.SplitHostPort(c.from)
	return core.Credentials{Address: host}
}

// Claim counts the connection for the first user who sends a request over it.
func (c *conn) Claim(from *core.Credentials) {
	if c.isClaimed.Load() || c.isClaimed.Swap(true) {
		return
	}
	p := c.port
	p.mu.Lock()
	defer p.mu.Unlock()
	if c.holder != nil {
		p.release(c)
		p.hold(c, from.Key())
	}
}

// hold counts a connection for a holder. The caller holds mu, as for the other methods here.
func (p *Port) hold(c *conn, key core.Credentials) {
	h := p.holders[key]
	if h == nil {
		h = &holder{key: key}
		p.holders[key] = h
	}
	if c.holder, c.held = h, h.conns.PushBack(c); p.holdsMany(h) {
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
	if c.holder, c.held = nil, nil; !p.holdsMany(h) {
		delete(p.large, h)
	}
	if h.conns.Len() == 0 {
		delete(p.holders, h.key)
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
		p.forget(victim)
		_ = victim.Conn.Close()
	}
	return victim != nil
}
