package args

import "net"

// Loopback returns the host of an address, with or without a port, if it is on loopback. Otherwise
// it returns 127.0.0.1.
func Loopback(address string) string {
	if host, _, err := net.SplitHostPort(address); err == nil {
		address = host
	}
	if net.ParseIP(address).IsLoopback() {
		return address
	}
	return "127.0.0.1"
}
