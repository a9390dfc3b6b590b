package machines

import (
	"cmp"
	"context"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// departedTime bounds the wait for a node that is down, and votes in no machine. Each host that was
// replaced leaves such a node, which must not delay every survey.
const departedTime = 200 * time.Millisecond

// surveyMembers asks all members for their replicas.
func (o *Operations) surveyMembers(ctx context.Context) directory.Census {
	d := o.cluster.Directory()
	voters := votersOf(o.cluster.Group(core.DefaultGroup), d)
	var awaited, departed []core.NodeID
	for _, id := range memberIDs(o.cluster) {
		if n, _ := d.Node(id); n.Down && id != o.id && !slices.Contains(voters, id) {
			departed = append(departed, id)
		} else {
			awaited = append(awaited, id)
		}
	}
	brief, cancel := context.WithTimeout(ctx, departedTime)
	defer cancel()
	var rest []directory.Holding
	var asking sync.WaitGroup
	if departed != nil {
		asking.Go(func() { rest = o.relay.Survey(brief, departed).Nodes }) // ends with brief
	}
	census := o.relay.Survey(ctx, awaited)
	asking.Wait()
	census.Nodes = append(census.Nodes, rest...)
	slices.SortFunc(census.Nodes, func(a, b directory.Holding) int {
		return cmp.Compare(a.Node, b.Node)
	})
	return census
}
