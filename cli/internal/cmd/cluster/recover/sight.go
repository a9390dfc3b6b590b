package recover

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// sight is what one survey shows of all machines. It spares a request for each healthy one.
type sight struct {
	census     *directory.Census              // nil: the survey has failed
	holders    map[core.GroupID][]core.NodeID // the nodes whose replicas are open, and have entries
	isLed      map[core.GroupID]bool
	isSurveyed map[core.NodeID]bool
	room       int // the number of nodes that can take a replica

	// Set by askNodes.
	surveyed []diagnose.Node // the nodes that answer both this client and the survey
	cutOff   []core.NodeID   // the nodes that answer this client, but not the survey
}

// look surveys the cluster.
func look(ctx context.Context, cluster *client.Client) (sight, error) {
	s := sight{
		holders: map[core.GroupID][]core.NodeID{}, isLed: map[core.GroupID]bool{},
		isSurveyed: map[core.NodeID]bool{},
	}
	census, err := cluster.Survey(ctx)
	if err != nil {
		return s, err
	}
	s.census = census
	for _, h := range census.Nodes {
		s.isSurveyed[h.Node] = h.Error == ""
		if n, ok := census.Directory.Node(h.Node); ok && h.Error == "" && !n.Down && !n.Draining {
			s.room++
		}
		for _, r := range h.Replicas {
			if r.Error == "" && r.LastIndex > 0 {
				s.holders[r.Group] = append(s.holders[r.Group], h.Node)
				s.isLed[r.Group] = s.isLed[r.Group] || r.Role == "leader"
			}
		}
	}
	return s, nil
}

// askNodes adds the answers of the nodes that this client reaches now.
func (s *sight) askNodes(ctx context.Context, o connect.Options) error {
	nodes, err := o.AskAll(ctx)
	for _, n := range nodes {
		switch {
		case n.Status != nil && s.isSurveyed[n.ID]:
			s.surveyed = append(s.surveyed, n)
		case n.Status != nil, n.HasRefused():
			s.cutOff = append(s.cutOff, n.ID)
		}
	}
	return err
}

// ready returns the group of a machine that is ready, or nil.
func (s sight) ready(name string) *directory.Group {
	if s.census == nil {
		return nil
	}
	return s.census.Directory.Find(name, directory.Ready)
}

func (s sight) hasLeader(g *directory.Group) bool { return s.isLed[g.ID] }

// mayHaveData reports whether one of some nodes runs, and may have data of a group. The node that
// makes a plan need not reach the same nodes as the node that has made the survey.
func (s sight) mayHaveData(ids []core.NodeID, g *directory.Group) bool {
	return slices.ContainsFunc(ids, func(id core.NodeID) bool {
		return slices.Contains(s.cutOff, id) || slices.Contains(s.holders[g.ID], id)
	})
}

// hasMajority reports whether most replicas of a group answer, or most of those before its move. A
// leader alone proves nothing: it keeps its role for a moment after the loss of its majority.
func (s sight) hasMajority(g *directory.Group) bool {
	return slices.ContainsFunc([][]core.NodeID{g.Replicas, g.From}, func(all []core.NodeID) bool {
		missing := without(all, s.holders[g.ID])
		return 2*len(missing) < len(all)
	})
}

// replicasFor returns the odd number of replicas that a group can have now.
func (s sight) replicasFor(g *directory.Group) int {
	return max(min(len(g.Replicas)|1, s.room)-1, 0) | 1
}

// without returns the nodes of all that are not in others.
func without(all, others []core.NodeID) []core.NodeID {
	return slices.DeleteFunc(slices.Clone(all), func(id core.NodeID) bool {
		return slices.Contains(others, id)
	})
}
