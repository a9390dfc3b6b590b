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
// the names, it is listed too: /etc/hosts often gives a host's own name another address than DNS
// does, as on Debian and in a container.
func (a *Agent) whyUnlisted(ctx context.Context, s *survey) string {
	if own := s.find(a.process); len(s.named) == 0 || own != nil && own.isUnderName {
		return "" // without addresses there is nothing to join, and the failures say why
	}
	host, port, _ := net.SplitHostPort(a.config.Address)
	own, err := a.client.addressesOf(ctx, host)
	for _, address := range s.named {
		host, namedPort, _ := net.SplitHostPort(address)
		named, _ := a.client.addressesOf(ctx, host) // an IP address, or localhost
		isOwn := func(ip netip.Addr) bool { return slices.Contains(own, ip) }
		if namedPort == port && slices.ContainsFunc(named, isOwn) {
			return ""
		}
	}
	if err != nil {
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

// addressesOf returns the IP addresses of a host.
func (c *client) addressesOf(ctx context.Context, host string) (list []netip.Addr, err error) {
	texts := []string{host}
	if host == "localhost" {
		texts = []string{"127.0.0.1", "::1"}
	} else if _, notIP := netip.ParseAddr(host); notIP != nil {
		ctx, cancel := context.WithTimeout(ctx, c.Timeout)
		defer cancel()
		texts, err = c.Resolve(ctx, host)
	}
	for _, text := range texts {
		if ip, err := netip.ParseAddr(text); err == nil {
			list = append(list, ip.Unmap().WithZone(""))
		}
	}
	return list, err
}
