package socket

import (
	"net"

	"github.com/tidelock-raft/tidelock/core"
)

// Claim tells the port that has accepted a connection whose it is. It does nothing for an anonymous
// client, or if c, which may be nil, is not from a port.
func Claim(c net.Conn, from *core.Credentials) {
	if encrypted, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = encrypted.NetConn()
	}
	if plain, ok := c.(interface{ Claim(*core.Credentials) }); ok && from != nil {
		plain.Claim(from)
	}
}
