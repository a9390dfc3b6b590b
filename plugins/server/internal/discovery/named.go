package discovery

import (
	"context"
	"net"
	"net/netip"
	"slices"
)

// Leads reports whether one of some names resolves to the address of a node on this host. All are
// host:port. It dials nothing.
func (n Network) Leads(ctx context.Context, names []string, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	c := newClient(n)
	defer c.close()
	host, port, _ := net.SplitHostPort(address)
	own := c.addressesOf(ctx, host)
	if net.ParseIP(host) == nil && slices.ContainsFunc(own, netip.Addr.IsLoopback) {
		local, _ := net.InterfaceAddrs() // other hosts get one of these for the name of this host
		for _, a := range local {
			if p, err := netip.ParsePrefix(a.String()); err == nil {
				own = append(own, p.Addr())
			}
		}
	}
	isOwn := func(a netip.Addr) bool { return slices.Contains(own, a) }
	return slices.ContainsFunc(names, func(name string) bool {
		its, itsPort, _ := net.SplitHostPort(name)
		return name == address || itsPort == port && slices.ContainsFunc(c.addressesOf(ctx, its), isOwn)
	})
}

// addressesOf returns the IP addresses of a host, or none if it does not resolve.
func (c *client) addressesOf(ctx context.Context, host string) (all []netip.Addr) {
	found := []string{host}
	if host == "localhost" {
		found = []string{"127.0.0.1", "::1"}
	} else if net.ParseIP(host) == nil {
		found, _ = c.Resolve(ctx, host)
	}
	for _, text := range found {
		if a, err := netip.ParseAddr(text); err == nil {
			all = append(all, a.Unmap())
		}
	}
	return all
}
