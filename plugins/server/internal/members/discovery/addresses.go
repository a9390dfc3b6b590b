package discovery

import (
	"cmp"
	"net"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// Addresses are the addresses at which peers reach a node. Discovery follows a member to another
// host or port, but the transport of its recorded address is the choice of the operator.
//
// An address without the name of a transport is bare. A node sends to it by its first transport.
type Addresses struct {
	// Advertised is the address that the configuration of the node advertises.
	Advertised core.Addr `json:"advertised,omitempty"`
	// All has at least one address for each transport, with its name, in the order of the transports.
	All []core.Addr `json:"all,omitempty"`
	// Dials has the other transports, by which the node reaches the peers that run them.
	Dials []string `json:"dials,omitempty"`
}

// transports returns the names of the node's transports.
func (a Addresses) transports() (names []string) {
	for _, addr := range a.All {
		if name, _ := addr.Split(); !slices.Contains(names, name) {
			names = append(names, name)
		}
	}
	return names
}

// first returns the transport by which the node sends to bare addresses.
func (a Addresses) first() string { return cmp.Or(a.transports()...) }

// dials reports whether the node sends by a transport to any address, with or without that name.
func (a Addresses) dials(name string) bool {
	return len(a.Dials) > 0 && (name == a.first() || slices.Contains(a.Dials, name))
}

// has reports whether the node is at the host and port of an address, by whichever transport.
func (a Addresses) has(addr core.Addr) bool {
	_, want := addr.Split()
	return slices.ContainsFunc(append(slices.Clip(a.All), a.Advertised), func(own core.Addr) bool {
		_, hostPort := own.Split()
		return strings.EqualFold(string(hostPort), string(want))
	})
}

// inPlaceOf returns the address at which a sender reaches the node that is recorded at an address.
// That is the recorded one, unless the node has moved or no longer runs that transport.
func (a Addresses) inPlaceOf(recorded core.Addr, sender Addresses) core.Addr {
	if addr, ok := a.like(recorded, sender); ok {
		return addr
	}
	name, _ := recorded.Split()
	advertised, _ := a.Advertised.Split()
	isChosen := slices.Contains(sender.transports(), advertised)
	isAbandoned := name != "" && !slices.Contains(sender.transports(), name)
	if isChosen || isAbandoned && advertised == "" && a.first() == sender.first() {
		return a.Advertised
	}
	return recorded
}

// like returns the address of the node for the transport by which a sender reaches another address,
// and false if the node lacks that transport, and no spare makes up for it. The result is bare if
// the other address is, and means the same transport to both nodes.
func (a Addresses) like(other core.Addr, sender Addresses) (core.Addr, bool) {
	name, hostPort := other.Split()
	by := cmp.Or(name, sender.first())
	var best core.Addr
	for _, addr := range a.All {
		switch transport, own := addr.Split(); {
		case transport != by:
		case own == hostPort:
			return other, true
		case best == "" || portOf(own) == portOf(hostPort):
			best = own
		}
	}
	if best == "" && sender.dials(by) && sender.dials(a.first()) && a.dials(sender.first()) {
		if a.has(other) {
			return other, true
		}
		return a.Advertised, true
	}
	if best == "" || name == "" && a.first() == by {
		return best, best != ""
	}
	return core.Addr(by) + "://" + best, true
}

// portOf returns the port of an address; empty: it has none.
func portOf(addr core.Addr) string {
	_, hostPort := addr.Split()
	_, port, _ := net.SplitHostPort(string(hostPort))
	return port
}
