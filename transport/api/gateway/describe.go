package gateway

import (
	"context"
	"errors"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// descriptionAge is how long a description is used before the cluster is asked again.
const descriptionAge = 250 * time.Millisecond

// description is an answer to the query @describe.
type description struct {
	core.Description
	asked     time.Time
	isRenewed atomic.Bool
}

// DescribeFor implements api.RemoteDescriber. It asks the leader if there is one, by a stale read,
// so that other stale reads do not depend on a leader.
func (g *Gateway) DescribeFor(ctx context.Context) (core.Description, error) {
	if last := g.description.Load(); last != nil {
		// From half of its age on, one caller renews it while the others still use it.
		age := time.Since(last.asked)
		if age < descriptionAge/2 || age < descriptionAge && last.isRenewed.Swap(true) {
			return last.Description, nil
		}
	}
	if g.isAlone() {
		return core.Description{}, errAlone()
	}
	if err := g.admit(ctx); err != nil {
		return core.Description{}, err
	}
	next := &description{asked: time.Now()}
	ctx, cancel := context.WithTimeout(ctx, api.DefaultTimeout)
	defer cancel()
	r := core.Request{
		Group: core.DefaultGroup, Kind: core.RequestQuery, Level: core.Stale,
		Data: api.DescribeQuery(),
	}
	reply, err := api.Do(ctx, bestFirst{g}, r)
	if _, isRefused := errors.AsType[*core.Failure](err); core.IsDenied(err) ||
		err != nil && !isRefused {
		return core.Description{}, err
	}
	next.Description, _ = api.DecodeDescription(reply.Result.Value) // empty if the machine has none
	g.description.Store(next)
	return next.Description, nil
}

// bestFirst is a service that sends each request to the node of Status first.
type bestFirst struct{ *Gateway }

// Submit implements core.Service.
func (b bestFirst) Submit(requests []core.Request) {
	for _, r := range requests {
		b.client.Forward(r, client.Route{First: b.view.Load().best.address, FirstHistory: true})
	}
}
