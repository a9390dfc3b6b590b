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
// each other, the first in nodes counts.
func strangersIn(nodes []Node) (list []core.DiscoveredNode) {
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
		if n := &nodes[i]; n.isAmong(strangers) {
			*n = Node{Endpoint: n.Endpoint, Err: errStranger, Error: errStranger.Error()}
		}
	}
	return nodes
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
	return fmt.Sprintf("node %d is not at its address: node %d of a separate cluster (%s, history %v) "+
		"answers at %s. Leave that node as it is; the two clusters ignore each other", r.ID, s.Node,
		s.Cluster, s.History, s.Address)
}
