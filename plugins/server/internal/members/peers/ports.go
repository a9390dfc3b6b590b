package peers

import (
	"net"
	"net/netip"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/cluster"
)

// InProcess is the transport whose addresses are only names.
const InProcess = "memory"

// port describes the port of the transport once it is open.
func (t Transport) port(opened core.Transport) core.PeerPort {
	listen := t.Listen
	bound, ok := core.As[interface{ Addr() core.Addr }](opened)
	if ok && cluster.HostOf(string(listen)) != "" {
		listen = bound.Addr() // a name is resolved
	}
	return core.PeerPort{
		Transport: t.Name, Addr: listen, TLS: string(t.TLS),
		Exposed: t.Name != InProcess && isExposed(string(listen)),
	}
}

// isExposed reports whether other hosts may reach a listening address.
func isExposed(address string) bool {
	host, _, err := net.SplitHostPort(address)
	if err != nil {
		return false // not a network address, such as the path of a socket
	}
	if ip, err := netip.ParseAddr(host); err == nil {
		return !ip.IsLoopback()
	}
	return host != "localhost"
}
