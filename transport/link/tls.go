package link

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"io"
	"net"
	"time"

	"github.com/tidelock-raft/tidelock/transport/internal/socket"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// The first byte of a TLS record is its type, and the second the major version.
const (
	recordAlert     = 21
	recordHandshake = 22
	recordVersion   = 3
)

// errNoTLS is returned for a dialled node that has sent no TLS record during the handshake.
var errNoTLS = errors.New("no answer in TLS")

// Dial connects to a node. With TLS, it verifies the certificate of the node before it returns. In
// the mode secure.Optional it dials again, without TLS, if the node does not answer in TLS; it does
// not if a certificate is refused.
func (t *Transport) Dial(ctx context.Context, to Target) (*Conn, error) {
	c, err := t.dial(ctx, to, t.identity != nil)
	if t.config.TLSMode != secure.Optional || !errors.Is(err, errNoTLS) {
		return c, t.noteCause(to.Node, err)
	}
	if c, err = t.dial(ctx, to, false); err == nil && t.probed == nil &&
		t.logLimit.allow("plain "+string(to.Addr)) {
		t.config.Logger.Warn("peer does not answer in TLS; connecting without it, as mode optional "+
			"allows",
			"peer", to.Node, "addr", to.Addr)
	}
	return c, t.noteCause(to.Node, err)
}

// encryptDialled makes the TLS handshake of a dialled connection.
func (c *Conn) encryptDialled(ctx context.Context, by dialer) error {
	t := c.t
	if t.config.TLSMode == secure.Optional {
		// A protocol may wait for more instead of refusing TLS. Half of the time is left for it.
		limit := t.config.HandshakeTimeout
		if deadline, ok := ctx.Deadline(); ok {
			limit = min(limit, time.Until(deadline))
		}
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, limit/2)
		defer cancel()
	}
	answer := &firstByteConn{Conn: socket.Wrap(c.raw)}
	encrypted := tls.Client(answer, t.identity.Client(c.to, t.alpn(by)...))
	err := encrypted.HandshakeContext(ctx)
	switch {
	case err == nil:
		c.Conn = encrypted
		return nil
	case answer.first != recordHandshake && answer.first != recordAlert:
		return fmt.Errorf("%w: %w", errNoTLS, err)
	}
	return markTLS(err)
}

// encryptAccepted makes the TLS handshake of an accepted connection. In the mode secure.Optional,
// a connection that does not begin with TLS stays without.
func (c *Conn) encryptAccepted() error {
	t, conn := c.t, socket.Wrap(c.raw)
	if t.config.TLSMode == secure.Optional {
		begin := make([]byte, 2)
		if _, err := io.ReadFull(conn, begin); err != nil {
			return err
		}
		conn = (&replayConn{conn, begin})
		if begin[0] != recordHandshake || begin[1] != recordVersion {
			c.Conn = conn
			return nil
		}
	}
	encrypted := tls.Server(conn, t.identity.Server(t.protocol.ALPN...))
	if err := encrypted.HandshakeContext(t.ctx); err != nil {
		return err
	}
	c.Conn = encrypted
	return nil
}

// firstByteConn is a connection that records the first byte that is read.
type firstByteConn struct {
	net.Conn
	first byte
	begun bool
}

// Read implements net.Conn.
func (c *firstByteConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.begun {
		c.first, c.begun = p[0], true
	}
	return n, err
}

// replayConn is a connection whose first bytes were read already.
type replayConn struct {
	net.Conn
	unread []byte
}

// Read implements net.Conn.
func (c *replayConn) Read(p []byte) (int, error) {
	if len(c.unread) == 0 {
		return c.Conn.Read(p)
	}
	n := copy(p, c.unread)
	c.unread = c.unread[n:]
	return n, nil
}
