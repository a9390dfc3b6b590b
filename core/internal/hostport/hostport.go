// Package hostport compares the addresses of nodes. It does no I/O, so it resolves no names.
package hostport

import (
	"net/netip"
	"strings"
)

// Equal reports whether two addresses are spellings of the same host and port.
func Equal(a, b string) bool { return canonical(a) == canonical(b) }

// canonical returns the same text for the spellings of a host and port that need no resolver.
func canonical(addr string) string {
	colon := strings.LastIndexByte(addr, ':')
	if colon < 0 || addr[0] == '/' {
		return addr
	}
	host := strings.TrimSuffix(strings.ToLower(strings.Trim(addr[:colon], "[]")), ".")
	switch ip, err := netip.ParseAddr(host); {
	case host == "localhost" || err == nil && ip.IsUnspecified():
		host = "127.0.0.1"
	case err == nil:
		host = ip.Unmap().String()
	}
	return host + ":" + strings.TrimLeft(addr[colon+1:], "0")
}
