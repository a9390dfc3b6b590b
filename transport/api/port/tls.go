package port

import (
	"crypto/tls"
	"io"
	"net"
	"slices"
)

// firstOfTLS are the first bytes of a TLS handshake.
const firstOfTLS = "\x16\x03"

// TLS provides the credentials of a port.
type TLS interface {
	// Config returns the configuration for a new connection. The port may change it.
	Config() *tls.Config
	// AllowsPlain reports whether connections without TLS are served as well.
	AllowsPlain() bool
}

// handshake accepts TLS on a connection, and returns the decrypted connection and its share, which
// is nil if no protocol fits.
func (p *Port) handshake(c *conn) (net.Conn, *share, error) {
	var named *share
	encrypted := tls.Server(c, &tls.Config{
		GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
			config := p.config.TLS.Config()
			named, config.NextProtos = p.negotiate(hello.SupportedProtos)
			return config, nil
		},
	})
	if err := encrypted.Handshake(); err != nil {
		p.config.Logger.Debug("TLS handshake with client", "from", c.RemoteAddr(), "err", err)
		if c.CloseWrite() == nil { // as in refuse, so that the client gets the alert
			_, _ = io.Copy(io.Discard, c)
		}
		return nil, nil, err
	}
	if named != nil {
		return encrypted, named, nil // net/http speaks HTTP/2 only on a *tls.Conn
	}
	head, err := p.readHead(c, encrypted)
	if err != nil {
		return nil, nil, err
	}
	s, err := p.recognize(&head, encrypted)
	return &tlsConn{Conn: encrypted, head: head}, s, err
}

// negotiate returns the share that the protocols offered by a client select, if any, and the names
// that the server accepts. Unknown names do not fail the handshake: the first bytes decide then.
func (p *Port) negotiate(offered []string) (best *share, accepted []string) {
	p.mu.Lock()
	defer p.mu.Unlock()
	isWhole := false
	for _, s := range p.shares {
		common := slices.DeleteFunc(slices.Clone(s.protocol.ALPN), func(name string) bool {
			return !slices.Contains(offered, name)
		})
		whole := len(common) > 0 && len(common) == len(s.protocol.ALPN)
		if whole && !isWhole || whole == isWhole && len(common) > len(accepted) {
			best, accepted, isWhole = s, common, whole
		}
	}
	return best, accepted
}

// plainRefusal returns what a client without TLS is told if TLS is required. s may be nil.
func plainRefusal(s *share) []byte {
	if s == nil || s.protocol.Plain == nil {
		return []byte("this port requires TLS\r\n")
	}
	return s.protocol.Plain
}

// tlsConn is a TLS connection whose first bytes have been read.
type tlsConn struct {
	*tls.Conn
	head head
}

// Read implements net.Conn.
func (c *tlsConn) Read(b []byte) (int, error) { return c.head.read(c.Conn, b) }
