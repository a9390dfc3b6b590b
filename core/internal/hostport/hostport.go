// Package hostport compares the addresses of nodes. It does no I/O, so it resolves no names.
package hostport

import (
	"net/netip"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Equal reports whether two addresses are spellings of the same host and port.
func Equal(a, b core.Addr) bool { return canonical(a) == canonical(b) }

// canonical returns the same text for the spellings of a host and port that need no resolver. It
// omits the transport, because two transports cannot share a port.
func canonical(a core.Addr) string {
	_, hostPort := a.Split()
	colon := strings.LastIndexByte(string(hostPort), ':')
	if colon < 0 || hostPort[0] == '/' {
		return string(a)
	}
	host := strings.TrimSuffix(strings.ToLower(strings.Trim(string(hostPort[:colon]), "[]")), ".")
	switch ip, err := netip.ParseAddr(host); {
	case host == "localhost" || err == nil && ip.IsUnspecified():
		host = "127.0.0.1"
	case err == nil:
		host = ip.Unmap().String()
	}
	return host + ":" + strings.TrimLeft(string(hostPort[colon+1:]), "0")
}
