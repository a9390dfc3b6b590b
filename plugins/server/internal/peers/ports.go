package peers

import (
	"net"
	"net/netip"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/cluster"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// inProcess is the transport whose addresses are only names.
const inProcess = "memory"

// port describes the port of the transport once it is open.
func (t Transport) port(opened core.Transport) core.PeerPort {
	listen := t.Listen
	bound, ok := opened.(interface{ Addr() core.Addr })
	if ok && cluster.HostOf(string(listen)) != "" {
		listen = bound.Addr() // a name is resolved
	}
	return core.PeerPort{
		Transport: t.Name, Addr: listen, TLS: string(t.TLS),
		Exposed: t.Name != inProcess && isExposed(string(listen)),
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

// warnOfOpenPorts logs the ports that accept peers without a certificate, if other hosts reach them
// or if the node has TLS otherwise.
func (c Config) warnOfOpenPorts(ports []core.PeerPort) {
	for _, port := range ports {
		log := c.Env.Log.With("transport", port.Transport, "peers", string(port.Addr))
		switch mode := secure.Mode(port.TLS); {
		case c.Insecure:
		case mode == secure.Optional:
			log.Warn("TLS between nodes is optional: anyone who reaches this address can read and " +
				"change all data; when all nodes have certificates, remove --transport.tls.mode")
		case mode == secure.Off && (port.Exposed || c.Coverage != ""):
			log.Warn("no TLS between nodes: anyone who reaches this address can read and change all " +
				"data, even with access control; set --transport.tls.cert, .key and .ca, or silence " +
				"this with --insecure")
		}
	}
}
