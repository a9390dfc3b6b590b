package fleet

import (
	"cmp"
	"context"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// parallelSurveys is the number of requests that SurveyCalls makes at a time. Each may wait for a
// node that does not answer.
const parallelSurveys = 16

// Survey returns the status of all replicas of all machines in the cluster of o.
func Survey(ctx context.Context, o connect.Options) (*directory.Census, error) {
	f := &Fleet{Options: o, clients: newClients(o.OfCluster().Connect)}
	defer f.clients.close()
	return f.survey(ctx, nil)
}

// SurveyCalls returns the replicas of the machines of f, with their calls. It asks for
// directory.MaxCallsOf machines at a time, and the result has a node once for each request.
func (f *Fleet) SurveyCalls(ctx context.Context) (*directory.Census, error) {
	var groups []core.GroupID
	for _, m := range f.Machines {
		groups = append(groups, m.Group.ID)
	}
	pages, all := slices.Collect(slices.Chunk(groups, directory.MaxCallsOf)), new(directory.Census)
	for batch := range slices.Chunk(pages, parallelSurveys) {
		parts, errs := make([]*directory.Census, len(batch)), make([]error, len(batch))
		var asking sync.WaitGroup
		for i, page := range batch {
			asking.Go(func() { parts[i], errs[i] = f.survey(ctx, page) }) // ends with ctx
		}
		asking.Wait()
		if err := cmp.Or(errs...); err != nil {
			return nil, err
		}
		for _, part := range parts {
			all.Nodes = append(all.Nodes, part.Nodes...)
		}
	}
	return all, nil
}

// survey makes one survey; see directory.Request.CallsOf.
func (f *Fleet) survey(ctx context.Context, callsOf []core.GroupID) (*directory.Census, error) {
	c, err := f.cluster(max(f.Options.Timeout, surveyTime))
	if err != nil {
		return nil, err
	}
	if cluster, ok := c.(*client.Client); ok { // it passes over a node that is cut off
		return cluster.SurveyCalls(ctx, callsOf)
	}
	census := new(directory.Census)
	return census, ask(ctx, c, directory.Request{Verb: directory.Survey, CallsOf: callsOf}, census)
}
