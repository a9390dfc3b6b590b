package guard

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
)

// Relayed returns the service of the default group for the requests that another node has checked.
// That node cannot store, so it may have missed a revocation. The leader refuses such commands by
// their stamps; Relayed refuses such queries by the policy that this node has at their reply.
func Relayed(replica core.Service, state func() *access.State) core.Service {
	return relayed{replica, state}
}

type relayed struct {
	core.Service
	state func() *access.State
}

// Submit implements core.Service.
func (s relayed) Submit(requests []core.Request) {
	requests = slices.Clone(requests)
	for i, r := range requests {
		if r.Kind == core.RequestQuery && r.User != "" { // the replica refuses anonymous ones
			requests[i].Caller = &relayedQuery{r, s.state}
		}
	}
	s.Service.Submit(requests)
}

// relayedQuery is the core.Leaver of a query of Relayed.
type relayedQuery struct {
	request core.Request
	state   func() *access.State
}

// Replied implements core.Caller.
func (q *relayedQuery) Replied(token uint64, reply core.Reply) {
	if reply.Err == nil && !q.state().Policy.Upholds(q.request.User, q.request.Checked) {
		reply = core.Reply{Result: core.Result{Failure: access.Outdated()}}
	}
	q.request.Caller.Replied(token, reply)
}

// HasLeft implements core.Leaver.
func (q *relayedQuery) HasLeft(uint64) bool { return q.request.IsAbandoned() }
