package lookup

import (
	"net"
	"net/netip"
	"slices"
	"strings"
)

// Join returns the endpoint for one IP address of a name, which is host:port. The endpoint is
// host@ip:port, or [host@ip]:port with IPv6.
func Join(name, ip string) string {
	host, port, _ := net.SplitHostPort(name)
	return net.JoinHostPort(host+"@"+ip, port)
}

// Split returns the host:port and the ip:port of a result of Join. For any other endpoint, both are
// the endpoint itself.
func Split(endpoint string) (name, address string) {
	both, port, _ := net.SplitHostPort(endpoint)
	host, ip, _ := strings.Cut(both, "@")
	if host == "" || !isIP(ip) {
		return endpoint, endpoint
	}
	return net.JoinHostPort(host, port), net.JoinHostPort(ip, port)
}

// HostOf returns the host that has to be looked up for an endpoint. There is none for an IP
// address, a result of Join, localhost, or a text that is not host:port.
func HostOf(endpoint string) (host string, ok bool) {
	host, _, _ = net.SplitHostPort(endpoint)
	isLocal := strings.EqualFold(strings.TrimSuffix(host, "."), "localhost")
	return host, host != "" && !isLocal && !isIP(host) && !strings.ContainsAny(host, "@/")
}

// AreSeveral reports whether the addresses of an answer may be those of several hosts.
func AreSeveral(ips []string) bool {
	return len(ips) > 1 &&
		slices.ContainsFunc(ips, func(ip string) bool { return ip != "127.0.0.1" && ip != "::1" })
}

// Endpoints returns the endpoints of a name that has the addresses ips: one for each if they may be
// those of several hosts, and otherwise the name itself.
func Endpoints(name string, ips []string) []string {
	if !AreSeveral(ips) {
		return []string{name}
	}
	endpoints := make([]string, len(ips))
	for i, ip := range ips {
		endpoints[i] = Join(name, ip)
	}
	return endpoints
}

func isIP(host string) bool {
	_, err := netip.ParseAddr(host)
	return err == nil
}
