package cluster

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// WhyCutOff returns an api.ErrCutOff if a new request should not wait at this node for the leader
// of a group of which the node has a replica, and else nil.
func (s *State) WhyCutOff(g core.GroupID) error { return s.explain(g, s.node.IsCutOff(g)) }

// WhyCutOffFrom is WhyCutOff for a group whose replicas are on other nodes.
func (s *State) WhyCutOffFrom(g *directory.Group) error {
	silent := 0
	for _, id := range g.Replicas {
		if s.node.IsSilent(id) {
			silent++
		}
	}
	return s.explain(g.ID, silent > 0 && 2*silent >= len(g.Replicas))
}

// explain advises another node only if this one is cut off from the cluster itself. Otherwise all
// nodes give the same text, so that a client can say it once.
func (s *State) explain(id core.GroupID, lacksQuorum bool) error {
	switch {
	case s.IsRemoved():
		return api.ErrRemoved
	case !lacksQuorum:
		return nil
	}
	voters := "the voters"
	if g := s.Directory().Group(id); id != core.DefaultGroup && g != nil {
		voters += " of the machine " + g.Name
	}
	if id != core.DefaultGroup && !s.node.IsCutOff(core.DefaultGroup) {
		return api.CutOff("no majority of %s has answered for %v", voters, s.config.CutOffAfter)
	}
	return api.CutOff("node %d has not reached a majority of %s for %v; use another node",
		s.config.Node, voters, s.config.CutOffAfter)
}
