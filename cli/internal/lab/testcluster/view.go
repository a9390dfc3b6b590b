package testcluster

import (
	"fmt"
	"maps"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// View has the status of the default group at each node that answered.
type View map[core.NodeID]core.GroupStatus

// Add adds the answer of a node, unless it lacks the group.
func (v View) Add(s core.NodeStatus) {
	if g, ok := s.Group(core.DefaultGroup); ok {
		v[s.Node] = g
	}
}

// Leader returns the leader that a majority of its voters follows, or zero.
func (v View) Leader() core.NodeID {
	for id, g := range v {
		voters, followers := 0, 0
		for _, m := range g.Members {
			if m.Role == "voter" {
				voters++
				if v[m.ID].Leader == id {
					followers++
				}
			}
		}
		if g.Role == "leader" && 2*followers > voters {
			return id
		}
	}
	return 0
}

// Settled returns the status of the nodes that have applied all entries that any node knows to be
// committed. The error says that their states differ.
func (v View) Settled() ([]core.GroupStatus, error) {
	var commit core.Index
	for _, g := range v {
		commit = max(commit, g.CommitIndex)
	}
	list := slices.DeleteFunc(slices.Collect(maps.Values(v)), func(g core.GroupStatus) bool {
		return g.AppliedIndex != commit
	})
	for _, g := range list {
		if a, b := g.Digest, list[0].Digest; a != b {
			return list, fmt.Errorf("at index %d: digests %x and %x", commit, min(a, b), max(a, b))
		}
	}
	return list, nil
}
