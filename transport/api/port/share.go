package port

import (
	"container/list"
	"io"
	"net"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/socket"
)

// headBytes is how much is read of a new connection at once: most first requests fit.
const headBytes = 512

// share is the listener of one protocol.
type share struct {
	protocol core.Protocol
	port     *Port
	conns    chan net.Conn
	once     sync.Once
	done     chan struct{} // closed by Close
}

// Accept implements net.Listener.
func (s *share) Accept() (net.Conn, error) {
	select {
	case c := <-s.conns:
		return c, nil
	case <-s.done:
		return nil, &net.OpError{Op: "accept", Net: "tcp", Addr: s.Addr(), Err: net.ErrClosed}
	}
}

// Close implements net.Listener.
func (s *share) Close() error {
	s.once.Do(func() { close(s.done) })
	return nil
}

// Addr implements net.Listener.
func (s *share) Addr() net.Addr { return s.port.Addr() }

func (s *share) isClosed() bool {
	select {
	case <-s.done:
		return true
	default:
		return false
	}
}

// take hands a connection to Accept.
func (s *share) take(c net.Conn) {
	select {
	case s.conns <- c:
	case <-s.done:
		_ = c.Close()
	}
}

// recognize returns the share of the protocol that has the longest match with the head, or nil.
// While a longer match is possible, it reads more of the head from r.
func (p *Port) recognize(h *head, r io.Reader) (*share, error) {
	for {
		s, needsMore := p.match(*h)
		if !needsMore || len(*h) == cap(*h) {
			return s, nil
		}
		n, err := r.Read((*h)[len(*h):cap(*h)])
		*h = (*h)[:len(*h)+n]
		if n == 0 && err != nil {
			return nil, err
		}
	}
}

// match is one step of recognize.
func (p *Port) match(h head) (best *share, needsMore bool) {
	p.mu.Lock()
	defer p.mu.Unlock()
	longest := 0
	for _, s := range p.shares {
		if best == nil && len(s.protocol.First) == 0 {
			best = s
		}
		for _, first := range s.protocol.First {
			switch n := min(len(first), len(h)); {
			case first[:n] != string(h[:n]):
			case n < len(first):
				needsMore = true
			case n > longest:
				best, longest = s, n
			}
		}
	}
	return best, needsMore
}

// head is the first bytes of a connection, as far as Read has not returned them.
type head []byte

// read reads from h, and from rest once h is empty.
func (h *head) read(rest io.Reader, b []byte) (int, error) {
	if len(*h) == 0 {
		return rest.Read(b)
	}
	n := copy(b, *h)
	if *h = (*h)[n:]; len(*h) == 0 {
		*h = nil
	}
	return n, nil
}

// conn is a connection whose first bytes have been read.
type conn struct {
	net.Conn
	port *Port
	head head

	from     string // the remote address
	isExcess bool   // accepted while the port was full

	silence     *list.Element // in Port.silent; nil: not there; guarded by Port.mu, as is the next
	silentSince time.Time

	holder    *holder       // nil: it has no slot; guarded by Port.mu, as is the next
	held      *list.Element // in holder.conns
	isClaimed atomic.Bool
	isShared  atomic.Bool

	activity Activity
}

// Read implements net.Conn.
func (c *conn) Read(b []byte) (int, error) { return c.head.read(c.Conn, b) }

// WriteAtOnce implements socket.Hasty.
func (c *conn) WriteAtOnce(b []byte) int { return socket.WriteAtOnce(c.Conn, b) }

// Close implements net.Conn.
func (c *conn) Close() error {
	c.port.mu.Lock()
	c.port.forget(c)
	c.port.mu.Unlock()
	return c.Conn.Close()
}

// IsExcess reports whether the connection is beyond the limit: see core.Protocol.Probes.
func (c *conn) IsExcess() bool { return c.isExcess }

// CloseWrite closes the sending side, if the connection has two.
func (c *conn) CloseWrite() error { return closeWrite(c.Conn) }

func closeWrite(c net.Conn) error {
	if half, ok := c.(interface{ CloseWrite() error }); ok {
		return half.CloseWrite()
	}
	return nil
}

// refuse sends a last message. A close at once, with unread bytes, would reset the connection, and
// the client could lose the message.
func refuse(c net.Conn, message []byte) {
	_ = c.SetDeadline(time.Now().Add(linger))
	if _, err := c.Write(message); err == nil && closeWrite(c) == nil {
		_, _ = io.Copy(io.Discard, c)
	}
	_ = c.Close()
}
