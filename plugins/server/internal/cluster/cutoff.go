package cluster

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// WhyCutOff returns an api.ErrCutOff if a new request should not wait at this node for the leader
// of a group of which the node has a replica, and else nil.
func (s *State) WhyCutOff(g core.GroupID) error { return s.explain(s.node.IsCutOff(g)) }

// WhyCutOffFrom is WhyCutOff for a group whose replicas are on other nodes.
func (s *State) WhyCutOffFrom(replicas []core.NodeID) error {
	silent := 0
	for _, id := range replicas {
		if s.node.IsSilent(id) {
			silent++
		}
	}
	return s.explain(silent > 0 && 2*silent >= len(replicas))
}

func (s *State) explain(lacksQuorum bool) error {
	switch {
	case s.IsRemoved():
		return api.ErrRemoved
	case lacksQuorum:
		return api.CutOff("node %d has not reached a majority of the voters for %v; use another node, "+
			"or run raft-client cluster why", s.config.Node, s.config.CutOffAfter)
	}
	return nil
}
