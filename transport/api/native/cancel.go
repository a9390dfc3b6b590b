package native

// requestKey names a request of a connection. Without channels, channel is zero.
type requestKey struct{ channel, id uint64 }

// connection returns the conn that has the link of c.
func (c *conn) connection() *conn {
	if c.trunk != nil {
		return c.trunk.conn
	}
	return c
}

// cancel records that the client has given up a query. The reply may have been sent already, so ids
// are not removed one by one: all are forgotten when the connection has too many, and a query that
// still runs then continues until its limit.
func (c *conn) cancel(id uint64) {
	whole := c.connection()
	whole.mu.Lock()
	defer whole.mu.Unlock()
	if whole.cancelled == nil || len(whole.cancelled) >= c.server.config.MaxInFlight {
		whole.cancelled = map[requestKey]bool{}
	}
	whole.cancelled[requestKey{c.id, id}] = true
}

// HasLeft implements core.Leaver.
func (c *conn) HasLeft(token uint64) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	whole := c.connection()
	if whole != c {
		whole.mu.Lock()
		defer whole.mu.Unlock()
	}
	return c.phase == closed || whole.cancelled[requestKey{c.id, token}]
}
