package diagnose

import (
	"maps"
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

// DialsTransport reports whether a node has spare transports, and its first or one of those is this
// one. It then tries that transport at every address that names any of them, or none.
func (n *Node) DialsTransport(transport string) bool {
	return n != nil && n.Status != nil && len(n.Status.Dials) > 0 &&
		(transport == n.TransportTo("") || slices.Contains(n.Status.Dials, transport))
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
	s := do(actReconfigure, "restart node %d with --transport %s", r.ID, strings.Join(names, ","))
	if len(names) > 1 {
		s.Text += ", and with one --listen address for each transport"
	}
	return s.at(r.ID)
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
	case from.Node.DialsTransport(by) && (to.transports() == nil ||
		slices.ContainsFunc(to.transports(), from.Node.DialsTransport)):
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
	meaning: "A node cannot dial the transport of another, or the one that its address names.",
})

// wrongTransport detects nodes without a transport that the addresses of members require.
func wrongTransport(v *View) (list []Finding) {
	for _, r := range v.Replicas {
		if by := v.transportOf(r); v.lacksOwnTransport(r) {
			list = append(list, v.swappedTransport(r, by))
			continue
		}
		var f Finding
		for _, o := range v.Replicas {
			for _, way := range [][2]*Replica{{r, o}, {o, r}} {
				from, to := way[0], way[1]
				on, transport := missingTransport(from, to)
				if on != r || from == to || v.lacksOwnTransport(o) {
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

// lacksOwnTransport reports whether a member does not run the transport by which the cluster sends
// to it, and some node cannot make up for that by dialling another.
func (v *View) lacksOwnTransport(r *Replica) bool {
	return !r.Node.RunsTransport(v.transportOf(r)) &&
		slices.ContainsFunc(v.Replicas, func(o *Replica) bool { return o != r && lacksTransport(r, o) })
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
	f.saw("its address in the membership is %s; one restart changes a transport only if all nodes "+
		"can dial both", r.Member.Addr)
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

var causeMixedTransports = declareCause(cause{
	name: "mixed_transports", severity: Warning, subject: subjectNetwork,
	page:    "docs/operate/plugins.md#another-transport",
	meaning: "Nodes have run different transports for 15 minutes.",
})

// mixedTransports detects a swap of the transport that was not finished. Two nodes have differed
// for as long as both have run.
func mixedTransports(v *View) []Finding {
	var lasting []*Replica
	byTransport := map[string][]*Replica{}
	for _, r := range v.answeringMembers() {
		if s := r.Node.Status; s.Transport != "" && s.UptimeMS >= mixedFor.Milliseconds() {
			lasting, byTransport[s.Transport] = append(lasting, r), append(byTransport[s.Transport], r)
		}
	}
	if len(byTransport) < 2 || len(wrongTransport(v)) > 0 {
		return nil
	}
	f := finding(Warning, causeMixedTransports, lasting, "the nodes have run different transports "+
		"for more than %.0f minutes", mixedFor.Minutes())
	for _, name := range slices.Sorted(maps.Keys(byTransport)) {
		f.saw("transport %s: %s", name, names(byTransport[name]))
	}
	f.advise(do(actReconfigure, "choose one transport, and restart the nodes that run another with "+
		"that --transport").at(f.Nodes...))
	return []Finding{f}
}
