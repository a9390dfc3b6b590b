package replicas

import (
	"cmp"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/node"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// OfGroup returns a node as a service whose status lists one group.
func OfGroup(n *node.Node, g core.GroupID) core.Service { return groupService{n, g} }

type groupService struct {
	*node.Node
	group core.GroupID
}

// Status implements core.Service.
func (s groupService) Status() core.NodeStatus { return s.StatusOf(s.group) }

// dispatcher is the service that passes each request to the part that answers its kind.
type dispatcher struct {
	log, backup func(core.Request)
	node        core.Service // answers all other kinds, once machine is ready
	isReady     func() bool  // see Replica.IsReady
	status      func() core.NodeStatus

	// reports changes a query such as @stats, so that the node completes the answer of the machine.
	// It is nil unless the machine is a script.
	reports func(core.Request) core.Request
}

// Status implements core.Service.
func (d *dispatcher) Status() core.NodeStatus { return d.status() }

// Submit implements core.Service.
func (d *dispatcher) Submit(requests []core.Request) {
	for i := range requests {
		if d.handlerOf(requests[i].Kind) != nil || d.isReport(&requests[i]) {
			requests = d.divert(requests)
			break
		}
	}
	switch {
	case len(requests) == 0:
	case d.isReady():
		d.node.Submit(requests)
	default:
		d.refuse(requests)
	}
}

// handlerOf returns what answers a kind of request, or nil if the node does.
func (d *dispatcher) handlerOf(kind core.RequestKind) func(core.Request) {
	switch kind {
	case core.RequestLog:
		return d.log
	case core.RequestBackup:
		return d.backup
	}
	return nil
}

func (d *dispatcher) isReport(r *core.Request) bool {
	if r.Kind != core.RequestQuery || d.reports == nil {
		return false
	}
	_, _, ok := reserved.DecodeReport(r.Data)
	return ok
}

// divert passes requests to their handlers, and returns those that are for the node.
func (d *dispatcher) divert(requests []core.Request) (rest []core.Request) {
	for _, r := range requests {
		if handle := d.handlerOf(r.Kind); handle != nil {
			handle(r)
		} else if d.isReport(&r) {
			rest = append(rest, d.reports(r))
		} else {
			rest = append(rest, r)
		}
	}
	return rest
}

// refuse answers with a *core.NotLeaderError, so that clients ask another node. Requests that only
// this node can answer get core.ErrBusy.
func (d *dispatcher) refuse(requests []core.Request) {
	status := d.node.Status()
	for _, r := range requests {
		g, _ := status.Group(r.Group)
		if g.Replay != nil && g.Replay.State == core.ReplayDiffers { // the node knows the cause
			d.node.Submit([]core.Request{r})
			continue
		}
		var leader core.NodeID
		if g.Leader != status.Node {
			leader = g.Leader
		}
		reply := core.Reply{Err: &core.NotLeaderError{Leader: leader}, Leader: leader}
		if leader == 0 && (g.Leader != 0 || g.Unready != "") {
			reply.Err = fmt.Errorf("%w: %s", reply.Err, cmp.Or(g.Unready, awaitsScript))
		}
		if r.Local && (r.Kind != core.RequestCommand || leader == 0) {
			reply.Err = core.ErrBusy
		}
		r.Caller.Replied(r.Token, reply)
	}
}
