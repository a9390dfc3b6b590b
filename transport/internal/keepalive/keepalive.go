// Package keepalive ends TCP connections whose peer has vanished. The ports and the Go client use
// it, and through port.WatchHTTP the clients for services, issuers and backups.
//
// A peer is alive while its kernel acknowledges, whether or not its program reads or answers. So
// the package uses neither TCP_USER_TIMEOUT, which also ends a connection whose receive window
// stays closed, nor the pings of HTTP/2. The time that a program may take is for its caller to
// limit.
//
// An idle connection outlasts an outage of 20 s, and any other one of 10 s. Only idle connections
// are checked on other systems than Linux.
//
// Read next: Watch.
package keepalive

import (
	"net"
	"syscall"
	"time"
)

const (
	// deadTime is how long a peer may acknowledge nothing.
	deadTime = 30 * time.Second
	// The kernel probes a connection that has been idle for idleTime, and repeats an unanswered
	// probe every probeTime.
	idleTime, probeTime = 8 * time.Second, 2 * time.Second
)

// tcpConn is a *net.TCPConn, or a type that embeds one.
type tcpConn interface {
	net.Conn
	syscall.Conn
	SetKeepAliveConfig(net.KeepAliveConfig) error
	SetLinger(seconds int) error
}

// Watch makes the reads and writes of a connection fail once its peer has acknowledged nothing for
// 30 s. It does nothing unless c is a TCP connection, or TLS on one. The watch ends with the
// connection.
//
// The kernel sends no keep-alive probes while data is outstanding. On Linux, Watch covers that case
// too; other systems apply their own limit of retransmissions.
func Watch(c net.Conn) error {
	if encrypted, ok := c.(interface{ NetConn() net.Conn }); ok {
		c = encrypted.NetConn()
	}
	tcp, ok := c.(tcpConn)
	if !ok {
		return nil
	}
	if err := watchData(tcp, deadTime); err != nil {
		return err
	}
	return tcp.SetKeepAliveConfig(net.KeepAliveConfig{
		Enable: true, Idle: idleTime, Interval: probeTime, Count: int((deadTime - idleTime) / probeTime),
	})
}
