package connect

import (
	"context"
	"fmt"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// findLeader asks all endpoints concurrently and returns the status of the leader in the newest
// term. If there is no leader, it returns that of the node with the newest term. It ignores nodes
// that do not belong to the cluster that most answers name.
func (s *Session) findLeader(
	ctx context.Context,
) (best core.NodeStatus, endpoint string, err error) {
	endpoints := s.options.Endpoints
	answers, errs := make([]core.NodeStatus, len(endpoints)), make([]error, len(endpoints))
	var asking sync.WaitGroup
	for i, e := range endpoints {
		asking.Go(func() { // ends within the timeout
			answers[i], errs[i] = s.client.Status(ctx, e.Address)
		})
	}
	asking.Wait()
	var origins []client.Origin
	for i, answer := range answers {
		if errs[i] == nil {
			origins = append(origins, originOf(answer))
		}
	}
	ours, lead := client.Prevailing(origins)
	if len(origins) > 0 && lead == 0 {
		return best, "", fmt.Errorf("%w; choose one with --cluster", client.ErrSplit)
	}
	highest := rank{}
	for i, answer := range answers {
		if errs[i] != nil {
			if !core.IsDenied(err) { // which says more than a node that is down
				err = errs[i]
			}
		} else if r := rankOf(answer); !originOf(answer).Fits(ours) {
			continue
		} else if endpoint == "" || r.above(highest) {
			best, endpoint, highest = answer, endpoints[i].Address, r
		}
	}
	if endpoint == "" {
		return best, "", exit.Mark(err, client.ErrUnavailable)
	}
	return best, endpoint, nil
}

// originOf returns the cluster and history of a node.
func originOf(s core.NodeStatus) client.Origin {
	o := client.Origin{Cluster: s.Cluster, Name: s.ClusterName}
	if s.History != nil {
		o.History = *s.History
	}
	return o
}

// rank orders nodes by how recent their knowledge of the default group is.
type rank struct {
	leads bool
	term  core.Term
}

func (r rank) above(o rank) bool {
	if r.leads != o.leads {
		return r.leads
	}
	return r.term > o.term
}

func rankOf(s core.NodeStatus) rank {
	g, _ := s.Group(core.DefaultGroup)
	return rank{g.Role == "leader", g.Term}
}
