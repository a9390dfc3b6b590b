//go:build !linux

package transporttest

import "net"

// deafListener returns nil, because this system may refuse connections beyond a backlog.
func (*world) deafListener() (net.Listener, error) { return nil, nil }
