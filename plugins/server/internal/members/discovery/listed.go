package discovery

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
)

// maxShownAddresses bounds the addresses that a reason lists.
const maxShownAddresses = 5

// whyUnlisted returns why a node without data must not join the cluster of a survey, or an empty
// string. Its configuration may be a copy from another cluster, so its own names must have its
// advertised address.
//
// The node need not reach itself, which NAT may prevent. But if it has answered at an address of
// the names, it is listed too: in a container, /etc/hosts gives the host's name another address
// than DNS does.
func (a *Agent) whyUnlisted(ctx context.Context, s *survey) string {
	if len(s.named) == 0 || s.hasUnderName(a.process) {
		return "" // without addresses there is nothing to join, and the failures say why
	}
	limited, cancel := context.WithTimeout(ctx, a.client.Timeout)
	defer cancel()
	switch isListed, err := a.client.lists(limited, s.named, a.config.Address); {
	case isListed:
		return ""
	case err != nil:
		return fmt.Sprintf("its advertised address %s does not resolve here; set --advertise to its "+
			"address in --discover", a.config.Address)
	}
	shown := slices.Compact(slices.Sorted(slices.Values(s.named)))
	if len(shown) > maxShownAddresses {
		shown = append(shown[:maxShownAddresses], "…")
	}
	return fmt.Sprintf("its advertised address %s is not among those of --discover (%s). To join "+
		"that cluster, add this host to the DNS name or the list. A separate cluster, as in a drill, "+
		"needs a --discover of its own", a.config.Address, strings.Join(shown, ", "))
}

// HasFoundItself reports whether the node has answered its last survey at an address of its names.
func (a *Agent) HasFoundItself() bool { return a.last.Load().hasUnderName(a.process) }

func (s *survey) hasUnderName(process uint64) bool {
	n := s.find(process)
	return n != nil && n.isUnderName
}

// Lists reports whether one of some names resolves to the address of a node on this host. All are
// host:port. It dials nothing.
func (n Network) Lists(ctx context.Context, names []string, address string) bool {
	ctx, cancel := context.WithTimeout(ctx, lookupTime)
	defer cancel()
	c := newClient(n)
	defer c.close()
	isListed, _ := c.lists(ctx, names, address)
	return isListed
}

// lists is Network.Lists. The error says that address does not resolve.
func (c *client) lists(ctx context.Context, names []string, address string) (bool, error) {
	host, port, _ := net.SplitHostPort(address)
	own, err := c.addressesOf(ctx, host)
	if net.ParseIP(host) == nil && slices.ContainsFunc(own, netip.Addr.IsLoopback) {
		local, _ := net.InterfaceAddrs() // Debian resolves the host's own name to 127.0.1.1
		for _, a := range local {
			if p, err := netip.ParsePrefix(a.String()); err == nil && !p.Addr().IsLoopback() {
				own = append(own, p.Addr())
			}
		}
	}
	isOwn := func(ip netip.Addr) bool { return slices.Contains(own, ip) }
	return slices.ContainsFunc(names, func(name string) bool {
		host, itsPort, _ := net.SplitHostPort(name)
		named, _ := c.addressesOf(ctx, host) // a name that does not resolve lists nothing
		return name == address || itsPort == port && slices.ContainsFunc(named, isOwn)
	}), err
}

// addressesOf returns the IP addresses of a host.
func (c *client) addressesOf(ctx context.Context, host string) (list []netip.Addr, err error) {
	texts := []string{host}
	if host == "localhost" {
		texts = []string{"127.0.0.1", "::1"}
	} else if _, notIP := netip.ParseAddr(host); notIP != nil {
		texts, err = c.Resolve(ctx, host)
	}
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			list = append(list, ip.Unmap().WithZone(""))
		}
	}
	return list, err
}
