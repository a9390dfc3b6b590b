package transporttest

import (
	"errors"
	"net"
	"syscall"
)

// deafListener returns a listener whose backlog is full. Linux drops further attempts to connect,
// so a dial waits as for a host that is off.
func (w *world) deafListener() (net.Listener, error) {
	l, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
	if err != nil {
		return nil, err
	}
	raw, err := l.SyscallConn()
	if err == nil {
		var shortened error
		err = raw.Control(func(fd uintptr) { shortened = syscall.Listen(int(fd), 0) })
		err = errors.Join(err, shortened)
	}
	if err != nil {
		return nil, errors.Join(err, l.Close())
	}
	if only, err := net.DialTimeout("tcp", l.Addr().String(), brief); err == nil { // else it is deaf
		w.held = append(w.held, only)
	}
	return l, nil
}
