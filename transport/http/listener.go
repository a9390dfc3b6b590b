package http

import (
	"io"
	"net"

	"github.com/tidelock-raft/tidelock/transport/link"
)

// requestListener returns its connections as *requestConn.
type requestListener struct{ net.Listener }

// Accept implements net.Listener.
func (l requestListener) Accept() (net.Conn, error) {
	conn, err := l.Listener.Accept()
	if err != nil {
		return nil, err
	}
	return &requestConn{Conn: conn.(*link.Conn)}, nil
}

// requestConn is a connection that ends at once if it begins with a small letter, as no method
// does. The hello of the transport tcp has no line feed, for which net/http would wait.
type requestConn struct {
	*link.Conn
	hasBegun bool
}

// Read implements net.Conn.
func (c *requestConn) Read(p []byte) (int, error) {
	n, err := c.Conn.Read(p)
	if n > 0 && !c.hasBegun {
		c.hasBegun = true
		if 'a' <= p[0] && p[0] <= 'z' {
			return 0, io.EOF
		}
	}
	return n, err
}
