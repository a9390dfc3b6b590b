package socket

import "net"

// Hasty is a connection that can write without waiting for its peer.
type Hasty interface {
	// WriteAtOnce writes as much of p as the system has room for, and returns that number of bytes.
	// It reports no error: a Write of the rest does. It must not overlap with a Write.
	WriteAtOnce(p []byte) int
}

// WriteAtOnce calls that method of c. It writes nothing if c is not Hasty.
func WriteAtOnce(c net.Conn, p []byte) int {
	if h, ok := c.(Hasty); ok {
		return h.WriteAtOnce(p)
	}
	return 0
}
