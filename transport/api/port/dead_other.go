//go:build !linux

package port

import "net"

// endWhenDead leaves a connection to the timeouts of the system.
func endWhenDead(net.Conn) error { return nil }
