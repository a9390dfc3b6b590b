package server

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/replicas"
)

// router is the service below the guard. It passes each request to the replica of its group, on
// this node or another, and answers those about the directory.
type router struct{ *parts }

// Status implements core.Service. It lists only core.DefaultGroup.
func (t router) Status() core.NodeStatus { return t.status(t.replicas.Default()) }

// Submit implements core.Service. Neighbours with the same destination stay in one batch.
func (t router) Submit(requests []core.Request) {
	for len(requests) > 0 {
		first, n := &requests[0], 1
		switch {
		case first.Kind == core.RequestDirectory:
			t.machines.Answer(*first)
		case first.Kind == core.RequestChange && t.cluster.Directory().IsEnabled():
			t.machines.ChangeMembers(*first) // the guard has refused those of other groups
		default:
			for n < len(requests) && goTogether(first, &requests[n]) {
				n++
			}
			t.submitTo(first.Group, first.Local, requests[:n:n])
		}
		requests = requests[n:]
	}
}

// goTogether reports whether a request can be in the batch of submitTo that another begins.
func goTogether(first, r *core.Request) bool {
	return r.Group == first.Group && (r.Local == first.Local || r.Group == core.DefaultGroup) &&
		r.Kind != core.RequestDirectory && r.Kind != core.RequestChange
}

// submitTo submits requests of one group, which are all Local or none unless the group is
// core.DefaultGroup.
func (t router) submitTo(id core.GroupID, isLocal bool, requests []core.Request) {
	if id == core.DefaultGroup {
		t.replicas.Default().Service().Submit(requests)
		return
	}
	d := t.cluster.Directory()
	switch g, r := d.Group(id), t.replicas.Get(id); {
	case id == 0 || !d.IsEnabled() || g != nil && g.State == directory.Creating:
		answer.All(requests, core.ErrNoGroup)
	case g == nil || g.State == directory.Dropped:
		answer.All(requests, core.ErrNoMachine)
	case t.cluster.IsRemoved():
		submitAsRemoved(r, requests)
	case r != nil && (isLocal || r.Serves(g)):
		r.Service().Submit(requests)
	default:
		t.relay.Submit(requests)
	}
}

// submitAsRemoved handles the requests for another group at a node that was removed from the
// cluster. Such a node misses drops and revocations, so it only lets an operator save the data of
// its replica, which may be nil.
func submitAsRemoved(r *replicas.Replica, requests []core.Request) {
	for i := range requests {
		if one := requests[i : i+1 : i+1]; r != nil && one[0].Kind == core.RequestBackup {
			r.Service().Submit(one)
		} else {
			answer.All(one, &core.NotLeaderError{})
		}
	}
}

// servingReplica returns the replica of a group that the clients of this node use, or nil.
func (p *parts) servingReplica(id core.GroupID) *replicas.Replica {
	g, r := p.cluster.Directory().Group(id), p.replicas.Get(id)
	if g != nil && r != nil && r.Serves(g) {
		return r
	}
	return nil
}
