package machines

import (
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
)

const (
	// searchTime bounds the search for nodes that are said to be lost.
	searchTime = time.Second
	// codeNotLost is the code of the refusal to give up a node that a member reaches.
	codeNotLost = "not_lost"
)

// search returns the replicas of those of some nodes that any member reaches.
func (o *Operations) search(
	ctx context.Context, ids []core.NodeID,
) map[core.NodeID][]directory.Replica {
	ctx, cancel := context.WithTimeout(ctx, searchTime)
	defer cancel()
	members := o.members()
	holdings := make([]directory.Holding, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { holdings[i] = o.config.Relay.Search(ctx, id, members) }) // ends with ctx
	}
	asking.Wait()
	found := map[core.NodeID][]directory.Replica{}
	for _, h := range holdings {
		if h.Error == "" {
			found[h.Node] = h.Replicas
		}
	}
	return found
}

// checkRemoval refuses a forced change that takes the majority of a machine, if a member reaches
// one of the removed nodes. The leader alone cannot tell a node that is cut off from one that is
// down. Such a node does not learn of its removal, and may go on acknowledging writes.
func (o *Operations) checkRemoval(ctx context.Context, c core.Change, isLocal bool) error {
	var removed []core.NodeID
	for _, s := range c.Steps {
		if s.Op == core.ChangeRemove && slices.Contains(o.members(), s.Node) {
			removed = append(removed, s.Node)
		}
	}
	if !c.Force || len(removed) == 0 {
		return nil
	}
	switch s := o.config.Cluster.Group(core.DefaultGroup); {
	case s.Role == "leader":
	case isLocal:
		return &core.NotLeaderError{Leader: s.Leader}
	default:
		if err := o.config.Cluster.CatchUp(ctx); err != nil {
			return err
		}
	}
	d := o.config.Cluster.Directory()
	if f := admitForced(d, c); f != nil {
		return f
	}
	if g, _ := d.Endangered(c, func(directory.Node) bool { return true }); g == nil {
		return nil
	}
	found := o.search(ctx, slices.Compact(slices.Sorted(slices.Values(removed))))
	if ctx.Err() != nil {
		return answer.Busy("timed out before all nodes were asked")
	}
	g, id := d.Endangered(c, func(n directory.Node) bool { _, ok := found[n.ID]; return ok })
	if g == nil {
		return nil
	}
	return answer.Refusal(codeNotLost, "node %d is cut off but runs, and machine %s would lose its "+
		"majority: repair the network, or stop the node", id, g.Name)
}

// checkLost refuses a recovery if a node that has not answered was found with data of the machine.
func checkLost(plan *recovery, found map[core.NodeID][]directory.Replica) error {
	for _, id := range plan.Lost {
		if slices.Contains(plan.silent, id) && slices.ContainsFunc(found[id],
			func(r directory.Replica) bool { return r.Group == plan.old.ID && r.LastIndex > 0 }) {
			return answer.Refusal(codeNotLost, "node %d is cut off from some nodes, but runs and has data "+
				"of machine %s: repair the network, or stop the node permanently", id, plan.old.Name)
		}
	}
	return nil
}
