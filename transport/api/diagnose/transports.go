package diagnose

import (
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// TransportTo returns the transport by which a node sends to an address, or an empty string if its
// status is missing.
func (n *Node) TransportTo(to core.Addr) string {
	if n == nil || n.Status == nil || n.Status.Transport == "" {
		return ""
	}
	if name, _ := to.Split(); name != "" {
		return name
	}
	first, _, _ := strings.Cut(n.Status.Transport, ",")
	return first
}

// RunsTransport reports whether a node runs a transport. Without a status, it returns true.
func (n *Node) RunsTransport(transport string) bool {
	return n == nil || n.Status == nil || n.Status.Transport == "" || transport == "" ||
		slices.Contains(strings.Split(n.Status.Transport, ","), transport)
}

// transports returns the names of the transports that a replica runs; nil: they are unknown.
func (r *Replica) transports() []string {
	if r.Node == nil || r.Node.Status == nil || r.Node.Status.Transport == "" {
		return nil
	}
	return strings.Split(r.Node.Status.Transport, ",")
}

// runTransports returns the act of restarting a node with some transports. It has no flags, because
// only the operator knows the ports and the TLS of a new transport.
func runTransports(r *Replica, names []string) Step {
	return do(actReconfigure, "restart node %d with --transport %s, and with one --listen address "+
		"for each transport", r.ID, strings.Join(names, ",")).at(r.ID)
}

// usesTCP reports whether a transport is known to listen on the TCP port of a member's address. A
// node that names no transport is of an earlier version.
func usesTCP(transport string) bool {
	return slices.Contains([]string{"", "tcp", "grpc", "http"}, transport)
}

// missingTransport returns the transport that is necessary for messages in one direction and does
// not run on one of the two nodes, or nil.
func missingTransport(from, to *Replica) (on *Replica, transport string) {
	if to.Member == nil {
		return nil, ""
	}
	by := from.Node.TransportTo(to.Member.Addr)
	switch {
	case !from.Node.RunsTransport(by):
		return from, by
	case !to.Node.RunsTransport(by):
		return to, by
	}
	return nil, ""
}

var causeWrongTransport = declareCause(cause{
	name: "wrong_transport", severity: Error, subject: subjectNetwork,
	page:    "docs/operate/plugins.md#another-transport",
	meaning: "A node lacks a transport that the others use, or that a member's address names.",
})

// wrongTransport detects nodes without a transport that the addresses of members require.
func wrongTransport(v *View) (list []Finding) {
	for _, r := range v.Replicas {
		if by := v.transportOf(r); !r.Node.RunsTransport(by) {
			list = append(list, v.swappedTransport(r, by))
			continue
		}
		var f Finding
		for _, o := range v.Replicas {
			for _, way := range [][2]*Replica{{r, o}, {o, r}} {
				from, to := way[0], way[1]
				on, transport := missingTransport(from, to)
				if on != r || from == to || !o.Node.RunsTransport(v.transportOf(o)) {
					continue
				}
				if f.Cause == "" {
					f = r.finding(Error, causeWrongTransport, "node %d runs transport %s, but not %s, which "+
						"members' addresses require",
						r.ID, r.Node.Status.Transport, transport)
					if from != r && transport != v.transportOf(r) { // the sender has another one first
						f.advise(runTransports(from, v.neededTransports(from.transports())))
					}
					f.advise(runTransports(r, v.neededTransports(append(r.transports(), transport))))
				}
				f.saw("node %d sends to node %d, at %s, by %s", from.ID, to.ID, to.Member.Addr, transport)
			}
		}
		if f.Cause != "" {
			list = append(list, f)
		}
	}
	return list
}

// transportOf returns the transport by which the cluster sends to a member: that of the leader, or
// else of most members. It is empty if it is unknown.
func (v *View) transportOf(r *Replica) (by string) {
	if r.Member == nil {
		return ""
	}
	if v.Leader != nil {
		return v.Leader.Node.TransportTo(r.Member.Addr)
	}
	senders := map[string]int{}
	for _, o := range v.answeringMembers() {
		name := o.Node.TransportTo(r.Member.Addr)
		if senders[name]++; senders[name] > senders[by] {
			by = name
		}
	}
	return by
}

// swappedTransport returns the finding about a member that lacks the transport of its own address.
// The others are right, although they lack the one by which it sends.
func (v *View) swappedTransport(r *Replica, by string) Finding {
	f := r.finding(Error, causeWrongTransport, "node %d runs transport %s, but the cluster reaches "+
		"it "+
		"by %s; its data are intact", r.ID, r.Node.Status.Transport, by)
	f.saw("its address in the membership is %s; to change the transport of a cluster, the nodes run "+
		"both for a while", r.Member.Addr)
	f.advise(runTransports(r, v.neededTransports(nil)))
	return f
}

// neededTransports returns some transports, and those by which the cluster reaches its members.
// That of the addresses without a name is the first, as it has to be.
func (v *View) neededTransports(names []string) []string {
	for _, r := range v.Replicas {
		by := v.transportOf(r)
		if by == "" {
			continue
		}
		if name, _ := r.Member.Addr.Split(); name == "" {
			names = append([]string{by}, slices.DeleteFunc(names, func(n string) bool { return n == by })...)
		} else if !slices.Contains(names, by) {
			names = append(names, by)
		}
	}
	return names
}

// lacksTransport reports whether a transport is missing in either direction.
func lacksTransport(a, b *Replica) bool {
	there, _ := missingTransport(a, b)
	back, _ := missingTransport(b, a)
	return there != nil || back != nil
}
