package diagnose

import (
	"cmp"
	"maps"
	"net"
	"slices"
	"strconv"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// This file has the steps that change where a node listens for peers. A node starts only if
// --listen has one address for each of its transports, and for no other.

// transports returns the names of the transports that a replica runs; nil: they are unknown.
func (r *Replica) transports() []string {
	if r.Node == nil || r.Node.Status == nil || r.Node.Status.Transport == "" {
		return nil
	}
	return strings.Split(r.Node.Status.Transport, ",")
}

// peerPorts returns the ports on which a replica listens for peers; nil: they are unknown.
func (r *Replica) peerPorts() []core.PeerPort {
	if r.Node == nil || r.Node.Status == nil {
		return nil
	}
	return r.Node.Status.PeerPorts
}

// listenHost returns the host on which a member listens for peers, or else that of its address. The
// two differ behind NAT, and for a node that listens on all addresses.
func (r *Replica) listenHost() string {
	recorded, _, _ := splitAddress(string(r.Member.Addr))
	for _, port := range r.peerPorts() {
		if host, _, ok := splitAddress(string(port.Addr)); ok && isPath(host) == isPath(recorded) {
			return host
		}
	}
	return recorded
}

// isPath reports whether a host is the path that a transport without a network has in its place.
func isPath(host string) bool { return strings.HasPrefix(host, "/") }

// servesOtherHosts reports whether a replica has discovery, and takes clients from other hosts.
func (r *Replica) servesOtherHosts() bool {
	d := r.Node.discovery()
	if d == nil {
		return false
	}
	host, _, ok := splitAddress(d.API)
	return ok && host != "localhost" && !net.ParseIP(host).IsLoopback()
}

// listenAtAddress returns the act of restarting a member on a host, at the port of its address.
func (v *View) listenAtAddress(r *Replica, host string) Step {
	names := r.transports()
	if names == nil { // it does not answer
		return reconfigure(r.ID, "--listen %s", r.Member.Addr)
	}
	return v.withListen(reconfigure(r.ID, ""), r, names, host)
}

// runTransports returns the act of restarting a node with some transports.
func (v *View) runTransports(r *Replica, names []string) Step {
	s := reconfigure(r.ID, "--transport %s", strings.Join(names, ","))
	if r.Member == nil {
		return s
	}
	recorded, _ := r.Member.Addr.Split()
	if r.peerPorts() != nil || recorded != "" || len(names) > 1 {
		s = v.withListen(s, r, names, r.listenHost())
	}
	isDropped := func(name string) bool { return !slices.Contains(names, name) }
	if d := r.Node.discovery(); d != nil && slices.ContainsFunc(r.transports(), isDropped) {
		host, _, _ := splitAddress(string(d.Addr))
		s.Flags = append(s.Flags, "--advertise", host) // its own may name the dropped transport
	}
	flags, own := r.Node.Status.Flags, "transport."+r.transports()[0]+".tls."
	for _, flag := range slices.Sorted(maps.Keys(flags)) { // a new transport needs the same TLS
		if option, isOwn := strings.CutPrefix(flag, own); isOwn && flags["transport.tls."+option] == "" {
			s.Flags = append(s.Flags, tlsPrefix+option, flags[flag])
		}
	}
	return s
}

// withListen adds --listen for some transports of a member to a step.
func (v *View) withListen(s Step, r *Replica, names []string, host string) Step {
	recorded, _ := r.Member.Addr.Split()
	var list []string
	for i, name := range names {
		address := v.listenAddress(r, name, host)
		if strings.HasSuffix(address, ":PORT") && !slices.Contains(s.Fill, "PORT") {
			s.Fill = append(s.Fill, "PORT")
		}
		// With discovery, an address without a name would move the port for clients to loopback.
		if i > 0 || name == recorded || r.servesOtherHosts() {
			address = name + "://" + address
		}
		list = append(list, address)
	}
	s.Flags = append(s.Flags, "--listen", strings.Join(list, ","))
	return s
}

// listenAddress returns the host:port for one transport of a member. That of its address has the
// port of the address. Another keeps its port, or gets that of a member on another host, or else a
// placeholder.
func (v *View) listenAddress(r *Replica, transport, host string) string {
	_, recorded, _ := splitAddress(string(r.Member.Addr))
	if transport == v.transportOf(r) {
		return net.JoinHostPort(host, strconv.Itoa(recorded))
	}
	taken := []int{recorded}
	for _, p := range r.peerPorts() {
		own, port, _ := splitAddress(string(p.Addr))
		if p.Transport == transport && port != recorded {
			if own == r.listenHost() {
				own = host
			}
			return net.JoinHostPort(own, strconv.Itoa(port))
		}
		taken = append(taken, port)
	}
	return net.JoinHostPort(host, cmp.Or(v.portElsewhere(r, transport, taken), "PORT"))
}

// portElsewhere returns a port on which a member listens by a transport, unless it is taken or the
// host of a replica has other members. It is empty if there is none.
func (v *View) portElsewhere(r *Replica, transport string, taken []int) (found string) {
	own, _, _ := splitAddress(string(r.Member.Addr))
	for _, o := range v.Replicas {
		if o == r || o.Member == nil {
			continue
		}
		if host, _, _ := splitAddress(string(o.Member.Addr)); host == own {
			return ""
		}
		for _, p := range o.peerPorts() {
			_, port, ok := splitAddress(string(p.Addr))
			if ok && p.Transport == transport && !slices.Contains(taken, port) {
				found = cmp.Or(found, strconv.Itoa(port))
			}
		}
	}
	return found
}
