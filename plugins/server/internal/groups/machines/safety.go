package machines

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// CheckSafety implements plugins.Clients.CheckSafety. It uses only calls that nodes of earlier
// versions answer too.
func (o *Operations) CheckSafety(ctx context.Context) error {
	if o.cluster.CatchUp(ctx) != nil { // a node that is cut off has an old list of machines
		return errors.New("the node does not reach a leader with a majority")
	}
	own := o.cluster.Group(core.DefaultGroup)
	if !slices.ContainsFunc(own.Members, func(m core.MemberStatus) bool { return m.ID == o.id }) {
		return errors.New("the node is not a member")
	}
	if own.FeatureLevel < core.ServedLevel { // members may not know the messages of the relay
		return fmt.Errorf("the cluster is below feature level %d", core.ServedLevel)
	}
	var reasons []string
	for _, h := range diagnose.HazardsOf(o.askVoters(ctx, votersOf(own, o.cluster.Directory()))) {
		reasons = append(reasons, h.Reason)
	}
	if reasons != nil {
		return errors.New(strings.Join(reasons, "; "))
	}
	return nil
}

// votersOf returns the nodes that may vote in some machine, even in one that is being created.
func votersOf(first core.GroupStatus, d *directory.Directory) (ids []core.NodeID) {
	for _, m := range first.Members {
		if m.Role == "voter" || m.Outgoing {
			ids = append(ids, m.ID)
		}
	}
	for _, g := range d.Groups {
		if g.State != directory.Dropped {
			ids = append(append(ids, g.Replicas...), g.From...)
		}
	}
	slices.Sort(ids)
	return slices.Compact(ids)
}

// askVoters asks nodes for their status and their replicas. A node counts only with both answers.
func (o *Operations) askVoters(
	ctx context.Context, ids []core.NodeID,
) ([]core.NodeStatus, *directory.Census) {
	answers, errs := make([]core.NodeStatus, len(ids)), make([]error, len(ids))
	var asking sync.WaitGroup
	for i, id := range ids {
		asking.Go(func() { answers[i], errs[i] = o.relay.StatusOfNode(ctx, id) }) // ends with ctx
	}
	census := o.relay.Survey(ctx, ids)
	asking.Wait()
	for i, h := range census.Nodes { // in the order of ids
		if errs[i] != nil {
			census.Nodes[i] = directory.Holding{Node: h.Node, Error: errs[i].Error()}
		}
	}
	return slices.DeleteFunc(answers, func(s core.NodeStatus) bool { return s.Node == 0 }), &census
}
