package port

import (
	"bufio"
	"encoding/binary"
	"io"
	"net"
	"time"

	"golang.org/x/net/http2"
)

// headerTime is api.HeaderTime, which net/http enforces only in HTTP/1.
const headerTime = 10 * time.Second

// http2Conn is a connection of HTTP/2 for net/http. That takes only a *tls.Conn or a connection
// without TLS, so this one hides its TLS: see TLSOf. It follows the frames of the client, which
// begin as GoAway shows, to bound the time for the headers of a request.
type http2Conn struct {
	net.Conn
	plain *conn
	in    *bufio.Reader // of Conn; net/http would make two system calls for each frame

	// The client has yet to acknowledge the port's SETTINGS, which net/http would take for an error.
	owesAck     bool
	endsHeaders bool // the current frame is the last of a block of headers

	buf    [9]byte
	header head // of the current frame, in buf
	left   int  // the bytes after header until the next frame
}

func newHTTP2Conn(c *conn, link net.Conn, owesAck bool) *http2Conn {
	return &http2Conn{
		Conn: link, plain: c, in: bufio.NewReader(link), owesAck: owesAck,
		left: len(http2.ClientPreface),
	}
}

// NetConn returns the connection below TLS, like that method of tls.Conn.
func (c *http2Conn) NetConn() net.Conn { return c.plain }

// Read implements net.Conn.
func (c *http2Conn) Read(b []byte) (int, error) {
	for len(c.header) == 0 && c.left == 0 {
		if err := c.nextFrame(); err != nil {
			return 0, err
		}
	}
	if len(c.header) > 0 {
		return c.header.read(c.in, b)
	}
	n, err := c.in.Read(b[:min(len(b), c.left)])
	c.left -= n
	return n, err
}

// nextFrame reads the header of a frame. It drops the acknowledgement that the client owes.
func (c *http2Conn) nextFrame() error {
	if c.endsHeaders {
		_ = c.SetReadDeadline(time.Time{}) // if it fails, so does the read
	}
	if _, err := io.ReadFull(c.in, c.buf[:]); err != nil {
		return err
	}
	kind, flags := http2.FrameType(c.buf[3]), http2.Flags(c.buf[4])
	c.header, c.left = c.buf[:], int(binary.BigEndian.Uint32(c.buf[:])>>8)
	c.endsHeaders = (kind == http2.FrameHeaders || kind == http2.FrameContinuation) &&
		flags.Has(http2.FlagHeadersEndHeaders)
	switch {
	case kind == http2.FrameHeaders:
		return c.SetReadDeadline(time.Now().Add(headerTime))
	case kind == http2.FrameSettings && flags.Has(http2.FlagSettingsAck) && c.left == 0 && c.owesAck:
		c.header, c.owesAck = nil, false
	}
	return nil
}
