package port

import (
	"net"
	"syscall"
	"time"
)

const (
	// deadTime is how long a client may leave data or keep-alive probes unacknowledged. The kernel
	// would retransmit for a quarter of an hour, while the connection counts in its user's quota.
	deadTime = 25 * time.Second
	// tcpUserTimeout is TCP_USER_TIMEOUT.
	tcpUserTimeout = 0x12
)

// endWhenDead makes the reads and writes of a TCP connection fail after deadTime.
func endWhenDead(c net.Conn) error {
	tcp, ok := c.(syscall.Conn)
	if _, isTCP := c.LocalAddr().(*net.TCPAddr); !ok || !isTCP {
		return nil
	}
	raw, err := tcp.SyscallConn()
	if err != nil {
		return err
	}
	var failure error
	if err := raw.Control(func(fd uintptr) {
		failure = syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, tcpUserTimeout,
			int(deadTime.Milliseconds()))
	}); err != nil {
		return err
	}
	return failure
}
