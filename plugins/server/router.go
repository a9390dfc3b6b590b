package server

import (
	"errors"
	"slices"
	"sync"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/answer"
)

// router is the service below the guard. It passes each request to the replica of its group, on
// this node or another, and answers those about the directory.
type router struct{ *parts }

// Status implements core.Service. It lists only core.DefaultGroup.
func (t router) Status() core.NodeStatus { return t.status(t.first) }

// Submit implements core.Service. Neighbours with the same destination stay in one batch.
func (t router) Submit(requests []core.Request) {
	for len(requests) > 0 {
		first, n := &requests[0], 1
		switch {
		case first.Kind == core.RequestDirectory:
			t.answerDirectory(*first)
		case first.Kind == core.RequestChange && t.cluster.Directory().IsEnabled():
			t.changeMembers(*first) // the guard has refused those of other groups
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
		t.first.service.Submit(requests)
		return
	}
	d := t.cluster.Directory()
	switch g, r := d.Group(id), t.replicaOf(id); {
	case id == 0 || !d.IsEnabled() || g != nil && g.State == directory.Creating:
		answer.All(requests, core.ErrNoGroup)
	case g == nil || g.State == directory.Dropped:
		answer.All(requests, core.ErrNoMachine)
	case t.cluster.IsRemoved():
		submitAsRemoved(r, requests)
	case r != nil && (isLocal || t.serves(r, g)):
		r.service.Submit(requests)
	default:
		t.relay.Submit(requests)
	}
}

// submitAsRemoved handles the requests for another group at a node that was removed from the
// cluster. Such a node misses drops and revocations, so it only lets an operator save the data of
// its replica, which may be nil.
func submitAsRemoved(r *replica, requests []core.Request) {
	for i := range requests {
		if one := requests[i : i+1 : i+1]; r != nil && one[0].Kind == core.RequestBackup {
			r.service.Submit(one)
		} else {
			answer.All(one, &core.NotLeaderError{})
		}
	}
}

// serves reports whether the clients of this node use its replica of a group. While it joins or
// leaves they only do if it leads: a leader drops requests forwarded by a non-member.
func (p *parts) serves(r *replica, g *directory.Group) bool {
	isWanted := slices.Contains(g.Replicas, p.ID)
	if g.From != nil && isWanted != slices.Contains(g.From, p.ID) {
		return r.leads.Load()
	}
	return isWanted && !r.isBehind.Load()
}

// servingReplica returns the replica of a group that the clients of this node use, or nil.
func (p *parts) servingReplica(id core.GroupID) *replica {
	if g, r := p.cluster.Directory().Group(id), p.replicaOf(id); g != nil && r != nil && p.serves(r,
		g) {
		return r
	}
	return nil
}

// batches holds buffers for services that pass on changed copies of their callers' requests.
type batches struct{ pool sync.Pool }

// copyOf returns a copy of the requests, which submit takes back.
func (b *batches) copyOf(requests []core.Request) *[]core.Request {
	copied, ok := b.pool.Get().(*[]core.Request)
	if !ok {
		copied = new([]core.Request)
	}
	*copied = append((*copied)[:0], requests...)
	return copied
}

func (b *batches) submit(to core.Service, copied *[]core.Request) {
	to.Submit(*copied)
	clear(*copied)
	b.pool.Put(copied)
}

// deletable is the service of a replica that may be deleted while it has requests. Those that were
// not carried out get a *core.NotLeaderError then, so that clients repeat them.
type deletable struct {
	core.Service
	replica *replica
	pools   *pools
}

// pools are shared by all replicas and views of a node.
type pools struct {
	batches
	callers sync.Pool // of *deletableCaller
}

// Submit implements core.Service.
func (d deletable) Submit(requests []core.Request) {
	copied := d.pools.copyOf(requests)
	for i := range *copied {
		c, ok := d.pools.callers.Get().(*deletableCaller)
		if !ok {
			c = new(deletableCaller)
		}
		r := &(*copied)[i]
		*c = deletableCaller{r.Caller, d.replica, d.pools}
		r.Caller = c
	}
	d.pools.submit(d.Service, copied)
}

// deletableCaller is the core.Leaver of one request of a deletable.
type deletableCaller struct {
	caller  core.Caller
	replica *replica
	pools   *pools
}

// Replied implements core.Caller.
func (c *deletableCaller) Replied(token uint64, r core.Reply) {
	if r.Err != nil && !c.replica.isOpen.Load() &&
		(errors.Is(r.Err, core.ErrClosed) || errors.Is(r.Err, core.ErrNoGroup)) {
		r = core.Reply{Err: &core.NotLeaderError{}}
	}
	was := *c
	*c = deletableCaller{}
	was.pools.callers.Put(c)
	was.caller.Replied(token, r)
}

// HasLeft implements core.Leaver.
func (c *deletableCaller) HasLeft(token uint64) bool {
	l, ok := c.caller.(core.Leaver)
	return ok && l.HasLeft(token)
}
