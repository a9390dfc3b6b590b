package memnet

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"syscall"
	"time"
)

// conn is one end of a connection. It implements net.Conn, for one goroutine that reads.
type conn struct {
	owner     *Process
	at        netip.AddrPort
	peer      *conn
	hasDialed bool

	incoming                    []segment // in the order in which they were sent
	readDeadline, writeDeadline time.Time
	isClosed                    bool
	wake                        chan struct{} // wakes the reader
	timer                       *time.Timer   // the reader's timer; nil: none was needed yet

	unread   int           // the bytes in incoming
	writing  chan struct{} // full while a write is in progress, so that writes do not interleave
	writable chan struct{} // wakes the writer
}

// segment is the data of one write, or the end of the data if it has none.
type segment struct {
	data []byte
	due  time.Time
}

func newConn(owner *Process, at netip.AddrPort) *conn {
	c := &conn{
		owner: owner, at: at, wake: make(chan struct{}, 1),
		writing: make(chan struct{}, 1), writable: make(chan struct{}, 1),
	}
	owner.network.conns[c] = true
	return c
}

func (c *conn) isStalled() bool {
	if c.hasDialed {
		return c.owner.network.isStalled(c.at.Addr(), c.peer.at.Addr())
	}
	return c.peer.isStalled()
}

// Read implements net.Conn.
func (c *conn) Read(p []byte) (int, error) {
	n := c.owner.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		now, until := time.Now(), c.readDeadline
		var changed <-chan struct{}
		switch {
		case c.isClosed:
			return 0, c.failure("read", net.ErrClosed)
		case hasPassed(until, now):
			return 0, c.failure("read", os.ErrDeadlineExceeded)
		case len(c.incoming) == 0:
		case c.isStalled():
			changed = n.changed
		case hasPassed(c.incoming[0].due, now):
			return c.take(p, now)
		case until.IsZero() || c.incoming[0].due.Before(until):
			until = c.incoming[0].due
		}
		n.mu.Unlock()
		c.wait(until, changed)
		n.mu.Lock()
	}
}

func hasPassed(t, now time.Time) bool { return !t.IsZero() && !t.After(now) }

// take reads the segments that have arrived. There is at least one.
func (c *conn) take(p []byte, now time.Time) (n int, err error) {
	if c.incoming[0].data == nil {
		return 0, io.EOF
	}
	for n < len(p) && len(c.incoming) > 0 {
		s := &c.incoming[0]
		if s.data == nil || !hasPassed(s.due, now) {
			break
		}
		copied := copy(p[n:], s.data)
		if n, s.data = n+copied, s.data[copied:]; len(s.data) == 0 {
			c.incoming = c.incoming[1:]
		}
	}
	c.unread -= n
	signal(c.peer.writable)
	return n, nil
}

// wait waits until the reader is woken, a channel is closed, or a time that is not zero has come.
func (c *conn) wait(until time.Time, changed <-chan struct{}) {
	var due <-chan time.Time
	if !until.IsZero() {
		if c.timer == nil {
			c.timer = time.NewTimer(time.Until(until))
		} else {
			c.timer.Reset(time.Until(until))
		}
		due = c.timer.C
	}
	select {
	case <-c.wake:
	case <-changed:
	case <-due:
	}
}

// Write implements net.Conn.
func (c *conn) Write(p []byte) (written int, _ error) {
	c.writing <- struct{}{}
	defer func() { <-c.writing }()
	n := c.owner.network
	n.mu.Lock()
	defer n.mu.Unlock()
	for {
		switch now := time.Now(); {
		case c.isClosed:
			return written, c.failure("write", net.ErrClosed)
		case hasPassed(c.writeDeadline, now):
			return written, c.failure("write", os.ErrDeadlineExceeded)
		case c.peer.isClosed && !c.isStalled() && hasPassed(c.incoming[len(c.incoming)-1].due, now):
			return written, c.failure("write", syscall.EPIPE)
		}
		piece := p[written:]
		if n.maxUnread > 0 {
			piece = piece[:min(len(piece), n.maxUnread-c.peer.unread)]
		}
		if len(piece) > 0 {
			c.send(bytes.Clone(piece))
		}
		if written += len(piece); written == len(p) {
			return written, nil
		}
		c.awaitRoom()
	}
}

// awaitRoom releases the lock until the peer has read, or the write may fail.
func (c *conn) awaitRoom() {
	n, until := c.owner.network, c.writeDeadline
	if c.peer.isClosed && !c.isStalled() { // the write fails when that is known here
		if end := c.incoming[len(c.incoming)-1].due; until.IsZero() || end.Before(until) {
			until = end
		}
	}
	var due <-chan time.Time
	if !until.IsZero() {
		due = time.After(time.Until(until))
	}
	changed := n.changed
	n.mu.Unlock()
	defer n.mu.Lock()
	select {
	case <-c.writable:
	case <-changed:
	case <-due:
	}
}

func (c *conn) send(data []byte) {
	c.peer.unread += len(data)
	if to := c.peer; !to.isClosed {
		due := time.Now().Add(c.owner.network.travel(c.at.Addr(), to.at.Addr()))
		if to.incoming = append(to.incoming, segment{data, due}); len(to.incoming) == 1 {
			signal(to.wake)
		}
	}
}

// Close implements net.Conn.
func (c *conn) Close() error {
	c.owner.network.mu.Lock()
	defer c.owner.network.mu.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	if !c.isClosed {
		c.isClosed, c.incoming = true, nil
		delete(c.owner.network.conns, c)
		c.send(nil)
		signal(c.writable)
		signal(c.peer.writable)
		signal(c.wake)
	}
}

func (c *conn) failure(op string, err error) error {
	return &net.OpError{Op: op, Net: "tcp", Source: c.LocalAddr(), Addr: c.RemoteAddr(), Err: err}
}

// LocalAddr implements net.Conn.
func (c *conn) LocalAddr() net.Addr { return net.TCPAddrFromAddrPort(c.at) }

// RemoteAddr implements net.Conn.
func (c *conn) RemoteAddr() net.Addr { return c.peer.LocalAddr() }

// SetDeadline implements net.Conn.
func (c *conn) SetDeadline(t time.Time) error {
	_ = c.SetWriteDeadline(t) // never fails
	return c.SetReadDeadline(t)
}

// SetReadDeadline implements net.Conn.
func (c *conn) SetReadDeadline(t time.Time) error {
	c.owner.network.mu.Lock()
	defer c.owner.network.mu.Unlock()
	c.readDeadline = t
	signal(c.wake)
	return nil
}

// SetWriteDeadline implements net.Conn.
func (c *conn) SetWriteDeadline(t time.Time) error {
	c.owner.network.mu.Lock()
	defer c.owner.network.mu.Unlock()
	c.writeDeadline = t
	signal(c.writable)
	return nil
}
