package socket

import (
	"net"

	"github.com/tidelock-raft/tidelock/core"
)

// Claim tells the port that has accepted a connection whose it is. It does nothing for an anonymous
// client, or if c, which may be nil, is not from a port.
func Claim(c net.Conn, from *core.Credentials) {
	if plain, ok := plainOf(c).(interface{ Claim(*core.Credentials) }); ok && from != nil {
		plain.Claim(from)
	}
}

// Share is Claim for a connection that carries the calls of several users, and belongs to none.
func Share(c net.Conn) {
	if plain, ok := plainOf(c).(interface{ Share() }); ok {
		plain.Share()
	}
}

// plainOf returns the connection below TLS.
func plainOf(c net.Conn) net.Conn {
	if encrypted, ok := c.(interface{ NetConn() net.Conn }); ok {
		return encrypted.NetConn()
	}
	return c
}
