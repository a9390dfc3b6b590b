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
	name: "wrong_transport", severity: Error,
	meaning: "A member's address names a transport that a node does not run.",
})

// wrongTransport detects nodes without a transport that the addresses of members require.
func wrongTransport(v *View) (list []Finding) {
	for _, r := range v.Replicas {
		var f Finding
		for _, o := range v.Replicas {
			for _, way := range [][2]*Replica{{r, o}, {o, r}} {
				from, to := way[0], way[1]
				on, transport := missingTransport(from, to)
				if on != r || from == to {
					continue
				}
				if f.Cause == "" {
					f = r.finding(Error, causeWrongTransport, "node %d runs transport %s, but not %s, which "+
						"members' addresses require",
						r.ID, r.Node.Status.Transport, transport)
					f.advise(reconfigure(r.ID, "--transport %s", r.Node.Status.Transport+","+transport))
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

// lacksTransport reports whether a transport is missing in either direction.
func lacksTransport(a, b *Replica) bool {
	there, _ := missingTransport(a, b)
	back, _ := missingTransport(b, a)
	return there != nil || back != nil
}
