package dispatch

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/base/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/groups/replicas"
)

// submitToReplica submits requests to a replica of this node. While that is stalled, the relay gets
// its commands and queries.
func (t *Router) submitToReplica(r *replicas.Replica, requests []core.Request) {
	if t.config.LeaderIfStalled(r.ID()) == 0 {
		r.Service().Submit(requests)
		return
	}
	for i := range requests {
		if one := requests[i : i+1 : i+1]; isPassedOn(&one[0]) {
			t.relay(one)
		} else {
			r.Service().Submit(one)
		}
	}
}

// isPassedOn reports whether another replica may answer a request for a stalled one.
func isPassedOn(r *core.Request) bool {
	switch {
	case r.Local:
		return false
	case r.Kind == core.RequestQuery:
		// The guard's empty query has to prove that this node has the newest users.
		return r.Group != core.DefaultGroup || r.User != access.NodeUser || len(r.Data) > 0
	}
	return isEntry(r.Kind)
}

// Stalled returns the service of a stalled replica for the relay. It refuses queries, so that the
// asking node tries another replica. Commands are forwarded to the leader as usual.
func Stalled(replica core.Service, leader core.NodeID) core.Service {
	return stalled{replica, leader}
}

type stalled struct {
	core.Service
	leader core.NodeID
}

// Submit implements core.Service.
func (s stalled) Submit(requests []core.Request) {
	for i := range requests {
		if one := requests[i : i+1 : i+1]; one[0].Kind == core.RequestQuery {
			answer.All(one, &core.NotLeaderError{Leader: s.leader})
		} else {
			s.Service.Submit(one)
		}
	}
}
