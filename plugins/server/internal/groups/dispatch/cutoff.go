package dispatch

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
)

// ForClients returns a service for clients, which can go to another node. While this node is cut
// off from a group, the service turns refusals for lack of a leader into an api.ErrCutOff, so that
// no API waits. It refuses nothing by itself: what needs no leader is still answered.
//
// The requests of s pass the router.
func (t *Router) ForClients(s core.Service) core.Service { return forClients{s, t} }

type forClients struct {
	core.Service
	router *Router
}

// Submit implements core.Service.
func (s forClients) Submit(requests []core.Request) {
	if !s.isAnyCutOff(requests) {
		s.Service.Submit(requests)
		return
	}
	watched := make([]core.Request, len(requests))
	for i, r := range requests {
		if !r.Local { // its client insists on this node, and gets the refusal as it is
			r.Caller = &cutOffCaller{s.router, r}
		}
		watched[i] = r
	}
	s.Service.Submit(watched)
}

// isAnyCutOff reports whether the node is cut off from core.DefaultGroup or a group of a request.
func (s forClients) isAnyCutOff(requests []core.Request) bool {
	checked := core.DefaultGroup // a request to any group may need the leader of this one
	if s.router.whyCutOff(checked) != nil {
		return true
	}
	for i := range requests {
		if g := requests[i].Group; g != checked && s.router.whyCutOff(g) != nil {
			return true
		}
		checked = requests[i].Group
	}
	return false
}

// cutOffCaller is the core.Leaver of a request at a node that is cut off.
type cutOffCaller struct {
	router  *Router
	request core.Request
}

// Replied implements core.Caller.
func (c *cutOffCaller) Replied(token uint64, r core.Reply) {
	if e, ok := errors.AsType[*core.NotLeaderError](r.Err); ok && e.Leader == 0 {
		if why := c.whyCutOff(r.Err); why != nil {
			r.Err = fmt.Errorf("%w: %w", r.Err, why)
		}
	}
	c.request.Caller.Replied(token, r)
}

// whyCutOff is Router.whyCutOff for the group whose leader a refusal has lacked.
func (c *cutOffCaller) whyCutOff(refusal error) error {
	if c.request.Kind.IsForCluster() {
		return c.router.whyCutOff(core.DefaultGroup)
	}
	why := c.router.whyCutOff(c.request.Group)
	if why == nil && errors.Is(refusal, api.ErrNoLeader) { // the guard lacks the newest users
		return c.router.whyCutOff(core.DefaultGroup)
	}
	return why
}

// HasLeft implements core.Leaver.
func (c *cutOffCaller) HasLeft(uint64) bool { return c.request.IsAbandoned() }

// whyCutOff is cluster.State.WhyCutOff for any group.
func (t *Router) whyCutOff(id core.GroupID) error {
	if t.config.IsSuperseded() {
		return api.CutOff("use another node")
	}
	c := t.config.Cluster
	if id != core.DefaultGroup && t.servingReplica(id) == nil {
		if g := c.Directory().Group(id); g != nil {
			return c.WhyCutOffFrom(g)
		}
	}
	return c.WhyCutOff(id)
}
