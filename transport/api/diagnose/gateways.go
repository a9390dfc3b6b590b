package diagnose

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// IsGateway reports whether a gateway has answered. Its status is that of a node without the id: of
// the leader, if it reaches that. A node that waits for an id is none.
func (n *Node) IsGateway() bool { return n.Status != nil && n.Status.Node == 0 && !n.waits() }

// gateway returns the first gateway of this cluster that has answered, or nil.
func (v *View) gateway() *Node {
	for i := range v.Nodes {
		if n := &v.Nodes[i]; n.IsGateway() && !slices.Contains(v.Foreign, n) {
			return n
		}
	}
	return nil
}

// adoptRelayed uses the status of the leader that a gateway has passed on, unless the leader has
// answered by itself.
func (v *View) adoptRelayed() {
	n := v.gateway()
	if n == nil {
		return
	}
	if g := n.Group(); g != nil && g.Role == "leader" && v.replica(g.Leader).Group == nil {
		r := v.replica(g.Leader)
		r.Node, r.Group = n, g
	}
}

var causeGateway = declareCause(cause{
	name: "gateway", severity: errorOrWarning, subject: subjectNodes,
	page:    "docs/clients/http.md#gateway",
	meaning: "Only a gateway answers.",
})

// onlyGateway detects that a gateway answers and no node does, so that most rules have no evidence.
func onlyGateway(v *View) []Finding {
	n := v.gateway()
	if n == nil || slices.ContainsFunc(v.answered(), func(r *Replica) bool { return r.Node != n }) {
		return nil
	}
	f := finding(Warning, causeGateway, nil, "%s is a gateway, and the nodes cannot be queried "+
		"from here", n.Endpoint)
	switch g := n.Group(); {
	case v.Leader != nil:
		f.saw("it forwarded the status of node %d, the leader; only that was checked", v.Leader.ID)
	case g != nil:
		f.Severity = Error
		f.saw("it reaches no leader, only a %s in term %d", g.Role, g.Term)
	default:
		f.Severity = Error
		f.saw("%s", n.Status.Unreached)
	}
	f.advise(v.curl(n.Endpoint, "/v1/cluster/why").as(actAskThere).saying("check all nodes " +
		"through the gateway"))
	f.advise(run("tidelock cluster why --endpoints LIST").as(actAskThere).saying("on a host that " +
		"can reach the nodes"))
	return []Finding{f}
}

// WithoutGuesses removes the endpoints that have not answered and stand for no member. It is for
// endpoints that are a default, and keeps all as long as no answer names the members, or has
// discovery.
func WithoutGuesses(nodes []Node) []Node {
	var known []core.MemberStatus
	for i := range nodes {
		known = append(known, members(&nodes[i])...)
	}
	isKnown := len(known) > 0 || slices.ContainsFunc(nodes, func(n Node) bool { return n.waits() })
	return slices.DeleteFunc(slices.Clone(nodes), func(n Node) bool {
		return isKnown && n.Status == nil && !core.IsDenied(n.Err) &&
			!slices.ContainsFunc(known, func(m core.MemberStatus) bool { return m.ID == n.ID })
	})
}
