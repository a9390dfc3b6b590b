package diagnose

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// This file keeps separate clusters out of a view. Discovery marks their nodes, which have only got
// an address that a member once had. Nothing needs to be chosen or given up on either side.

// errStranger replaces the answer of a node of a separate cluster.
var errStranger = errors.New("a node of a separate cluster answers there")

// strangersIn returns the nodes that discovery has marked as strangers. Of two clusters that mark
// each other, the one with more of the nodes counts, or else the first.
func strangersIn(nodes []Node) (list []core.DiscoveredNode) {
	size := map[core.HistoryID]int{}
	for i := range nodes {
		size[nodes[i].history()]++
	}
	size[0] = 0
	nodes = slices.Clone(nodes)
	slices.SortStableFunc(nodes, func(a, b Node) int { return size[b.history()] - size[a.history()] })
	for i := range nodes {
		d := nodes[i].discovery()
		if d == nil || nodes[i].isAmong(list) {
			continue
		}
		for _, seen := range d.Seen {
			if seen.Stranger {
				list = append(list, seen)
			}
		}
	}
	return list
}

// isAmong reports whether a node is one of some strangers, or has the history of one.
func (n *Node) isAmong(strangers []core.DiscoveredNode) bool {
	told := n.told()
	return told != nil && slices.ContainsFunc(strangers, func(s core.DiscoveredNode) bool {
		if s.History == 0 {
			return n.discovery() != nil && isSame(n.discovery(), s.Addr)
		}
		return told.History != nil && told.History.ID == s.History
	})
}

// withoutStrangers returns nodes with an error in place of each answer of a separate cluster.
func withoutStrangers(nodes []Node) []Node {
	strangers := strangersIn(nodes)
	if len(strangers) == 0 {
		return nodes
	}
	nodes = slices.Clone(nodes)
	for i := range nodes {
		n := nodes[i]
		if !n.isAmong(strangers) {
			continue
		}
		nodes[i] = Node{Endpoint: n.Endpoint, Err: errStranger, Error: errStranger.Error()}
		for _, s := range strangers {
			if s.InPlaceOf != 0 && s.Node == n.ID && n.isAmong([]core.DiscoveredNode{s}) {
				nodes[i].ID = s.InPlaceOf
			}
		}
	}
	return nodes
}

// avoidStrangers gives the commands of a finding the endpoints of the members. Those of the reader
// may lead to a stranger, and a command such as cluster remove would then change its cluster.
func (v *View) avoidStrangers(f *Finding) {
	members := v.answeringMembers()
	if len(strangersIn(v.Nodes)) == 0 || len(members) == 0 || v.gateway() != nil {
		return
	}
	f.rewrite(func(command []string) []string {
		if slices.Contains(command, "--endpoints") {
			return command
		}
		return append(command, "--endpoints", endpoints(members))
	})
}

// staleEndpoints detects endpoints that lead to a separate cluster. The finding down names those
// that a member had.
func staleEndpoints(v *View) (list []Finding) {
	for _, n := range v.Nodes {
		if errors.Is(n.Err, errStranger) && !v.isMember(n.ID) {
			f := finding(Warning, causeWrongCluster, nil, "%s leads to a separate cluster: clients with "+
				"that address may fail, or use the wrong cluster", n.Endpoint)
			f.advise(do(actFixNetwork, "take that address out of DNS, --discover and the endpoints of "+
				"all clients"))
			list = append(list, f)
		}
	}
	return list
}

// strangerAt returns the node of a separate cluster that has the address of a member.
func (v *View) strangerAt(r *Replica) (core.DiscoveredNode, bool) {
	for _, s := range strangersIn(v.Nodes) {
		if r.ID != 0 && s.InPlaceOf == r.ID && s.History != v.history {
			return s, true
		}
	}
	return core.DiscoveredNode{}, false
}

// isDisplaced reports whether a node of a separate cluster has the address of a member.
func (v *View) isDisplaced(r *Replica) bool {
	_, is := v.strangerAt(r)
	return is
}

// describeDisplaced says that a stranger has the address of a member.
func (v *View) describeDisplaced(r *Replica) string {
	s, _ := v.strangerAt(r)
	return fmt.Sprintf("node %d is not at its address: node %d of a separate cluster (%s, history "+
		"%v) answers at %s. Leave that node as it is, and keep its address out of DNS and of the "+
		"endpoints of clients", r.ID, s.Node, s.Cluster, s.History, s.Address)
}
