package diagnose

import (
	"cmp"
	"errors"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
)

// errNotFound is the error of a member that WithMissing adds.
var errNotFound = errors.New("the member was not found at any endpoint")

// OfName reduces the answers at the addresses of one name to one for each node, by id. Addresses
// without an answer are left out once the members are known: a missing member is reported as such,
// and another address is no node.
func OfName(answers []Node) (nodes []Node) {
	hasMembers := slices.ContainsFunc(answers, func(n Node) bool { return len(members(&n)) > 0 })
	for _, n := range answers {
		isRepeated := slices.ContainsFunc(nodes, n.isSameProcess)
		if !isRepeated && (!hasMembers || n.outcome() != gotNothing) {
			nodes = append(nodes, n)
		}
	}
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes
}

func (n *Node) isSameProcess(o Node) bool {
	a, b := n.Status, o.Status
	return a != nil && b != nil && a.Node == b.Node && a.Cluster == b.Cluster &&
		a.DiskID == b.DiskID && a.API == b.API
}

// Locate returns the answer in which a node has named itself by an id, even to refuse this client.
// A node of another cluster or history than most is not that node.
func Locate(nodes []Node, id core.NodeID) (Node, bool) {
	v := NewView(nodes)
	for i, n := range v.Nodes {
		if n.Status != nil && n.Status.Node == id && !slices.Contains(v.Foreign, &v.Nodes[i]) {
			return n, true
		}
	}
	for _, n := range nodes {
		if n.public != nil && n.public.Node == id {
			return n, true
		}
	}
	return Node{}, false
}

// ExpectedAddress returns where a node that Locate does not find will answer when it runs: an
// endpoint without an answer that has its id, or the address of that member. While no members are
// known, an endpoint without an answer and an id may be its, if that has a default port of the node
// or is one of the addresses of a name. It returns "" if there is none.
func ExpectedAddress(nodes []Node, id core.NodeID) string {
	silentAs := func(label core.NodeID) string {
		for _, n := range nodes {
			isSilent := n.Status == nil && n.public == nil
			if isSilent && n.ID == label && (label != 0 || mayLeadTo(n.Endpoint, id)) {
				return n.Endpoint
			}
		}
		return ""
	}
	v := NewView(nodes)
	r := v.find(id)
	switch {
	case silentAs(id) != "":
		return silentAs(id)
	case v.source == nil:
		return silentAs(0)
	case r == nil || r.Member == nil:
		return ""
	case r.Member.API != "":
		return r.Member.API
	}
	if list := likelyAddresses(nodes, *r.Member); len(list) > 0 {
		return list[0]
	}
	return ""
}

// mayLeadTo reports whether an endpoint is one of the addresses of a name, or has the default port
// of a node: that of its id or, with discovery, that of node 1.
func mayLeadTo(endpoint string, id core.NodeID) bool {
	host, port, _ := splitAddress(endpoint)
	return strings.Contains(host, "@") || port == defaultAPIPort+1 || port == defaultAPIPort+int(id)
}

// WithMissing adds an error without an endpoint for each member that is not among the nodes.
func WithMissing(nodes []Node) []Node {
	v := NewView(nodes)
	nodes = slices.Clone(nodes)
	for _, r := range v.Replicas {
		if r.Member != nil && r.Node == nil && v.foreign(r.ID) == nil {
			nodes = append(nodes, Node{ID: r.ID, Err: errNotFound, Error: errNotFound.Error()})
		}
	}
	return nodes
}

// withSilent adds the members that have not answered at the address that discovery has recorded.
// With discovery, no endpoint stands for a particular member.
func withSilent(nodes, candidates, answers []Node) []Node {
	for i, n := range answers {
		of := &candidates[i]
		isRecorded := slices.ContainsFunc(members(of), func(m core.MemberStatus) bool {
			return m.ID == of.ID && m.API == n.Endpoint
		})
		n.Status = nil // after an error, it is still that of the candidate
		if n.Err != nil && n.outcome() == gotNothing && isRecorded && of.discovery() != nil &&
			!slices.ContainsFunc(nodes, func(o Node) bool { return o.ID == of.ID }) {
			nodes = append(nodes, n)
		}
	}
	return nodes
}
