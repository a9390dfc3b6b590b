package diagnose

import (
	"cmp"
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Complete adds the members that are missing in nodes, also those that do not answer. It is for a
// server beside the nodes, where the addresses in --peer-apis are valid: unlike Search, it tries no
// others for a member that has one. It takes one timeout of the client at most.
func Complete(ctx context.Context, c Client, nodes []Node) []Node {
	nodes = identify(nodes)
	v := NewView(nodes)
	var candidates []Node
	for _, r := range v.Replicas {
		if r.Member == nil || r.Node != nil || v.foreign(r.ID) != nil {
			continue
		}
		for _, address := range likelyAddresses(nodes, *r.Member) {
			candidates = append(candidates, Node{Endpoint: address, ID: r.ID, isGuess: r.Member.API == ""})
		}
	}
	seen := slices.DeleteFunc(seenCandidates(nodes), func(n Node) bool {
		return slices.ContainsFunc(candidates, func(o Node) bool { return o.Endpoint == n.Endpoint })
	})
	answers := Ask(ctx, hurryingLost(c, nodes, candidates), slices.Concat(candidates, seen))
	nodes = withSeen(nodes, answers[len(candidates):])
	for i, n := range answers[:len(candidates)] {
		if n.waits() && !n.isGuess {
			nodes = append(nodes, n)
			continue
		}
		if n.ID != candidates[i].ID || n.Err == nil && !n.isMember(n.ID, v.source.Node) {
			continue // the address is that of another node
		}
		at := slices.IndexFunc(nodes, func(o Node) bool { return o.ID == n.ID })
		if at < 0 {
			nodes = append(nodes, n)
		} else if nodes[at].Err != nil && (n.Err == nil || n.refuses()) {
			nodes[at] = n
		}
	}
	slices.SortStableFunc(nodes, func(a, b Node) int { return cmp.Compare(a.ID, b.ID) })
	return nodes
}

// hurrying is a Client that waits only lostTime at some endpoints.
type hurrying struct {
	Client
	isHurried map[string]bool
}

// hurryingLost returns a Client that hurries at the endpoints whose candidates are all lost.
func hurryingLost(c Client, nodes, candidates []Node) Client {
	h := hurrying{c, map[string]bool{}}
	for _, n := range candidates {
		isHurried, isShared := h.isHurried[n.Endpoint]
		h.isHurried[n.Endpoint] = isLost(nodes, n.ID) && (isHurried || !isShared)
	}
	return h
}

// Status implements Client.
func (h hurrying) Status(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	if h.isHurried[endpoint] {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, lostTime)
		defer cancel()
	}
	return h.Client.Status(ctx, endpoint)
}

// identify returns a copy of nodes in which an endpoint without an answer and an id has the id of
// the missing member that is expected there.
func identify(nodes []Node) []Node {
	nodes = slices.Clone(withoutStrangers(nodes))
	v := NewView(nodes)
	for _, r := range v.Replicas {
		if r.Member == nil || r.Node != nil || v.foreign(r.ID) != nil {
			continue
		}
		addresses := likelyAddresses(nodes, *r.Member)
		if at := slices.IndexFunc(nodes, func(n Node) bool {
			return n.ID == 0 && n.Status == nil && slices.Contains(addresses, n.Endpoint)
		}); at >= 0 {
			nodes[at].ID = r.ID
		}
	}
	return nodes
}

// likelyAddresses returns the address for clients that a node has configured for a member, or else
// all at which the member may listen.
func likelyAddresses(nodes []Node, m core.MemberStatus) []string {
	for i := range nodes {
		peer := (&Replica{Node: &nodes[i]}).peer(m.ID)
		if peer == nil {
			continue
		}
		if _, port, ok := splitAddress(peer.API); ok && port != defaultAPIPort+int(m.ID) {
			return []string{peer.API}
		}
	}
	return clientAddresses(nodes, m)
}
