package relay

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
)

// CodeNoReplica is the code of the failure of a request that is about the replica of this node.
const CodeNoReplica = "no_replica"

// purpose is what a replica is chosen for.
type purpose uint8

const (
	// toLead is for commands, which any replica would forward to the leader.
	toLead purpose = iota
	// toRead is for queries. They stay with one replica, regardless of the leader: each keeps the
	// changes of keys separately, and a stream asks at several levels.
	toRead
	// toCopy is for pieces of a backup or the log, which only the replica of the first can continue.
	toCopy
	purposes
)

func (c *call) purpose() purpose {
	switch {
	case c.op != opRequest:
	case c.Kind == core.RequestQuery && c.Level != core.Lease:
		return toRead
	case c.Kind.IsForReplica() && c.Kind.IsReadOnly():
		return toCopy
	}
	return toLead
}

// isStale reports whether the call is a query that any state may answer.
func (c *call) isStale() bool {
	return c.purpose() == toRead && (c.Level == core.Stale || c.Level == core.Bounded)
}

// route is what this node has learned about a group.
type route struct {
	preferred [purposes]core.NodeID // zero: none yet
	seen      core.Index            // the newest state that has answered a query of toRead
}

// start makes the first attempt of a call, unless it is not to be relayed.
func (r *Relay) start(c *call) {
	if c.target != 0 {
		if s := r.session(c.target); s != nil {
			r.send(s, c, &c.Request)
		} else {
			r.finish(c, core.Reply{Err: fmt.Errorf("node %d is not a member", c.target)})
		}
		return
	}
	g, to := r.lookUp(c)
	switch {
	case g == nil:
	case c.Kind.IsForReplica() && !c.Kind.IsReadOnly() || c.Local && c.isStale():
		r.finish(c, core.Reply{Result: core.Result{Failure: &core.Failure{
			Code: CodeNoReplica, Message: fmt.Sprintf("node %d has no replica of the machine %s: "+
				"ask one of the nodes %v", r.config.Node, g.Name, g.Replicas),
		}}})
	case c.Local && c.purpose() != toCopy:
		leader := r.choose(g, to, c)
		r.finish(c, core.Reply{Err: &core.NotLeaderError{Leader: leader}, Leader: leader})
	default:
		c.first = to.preferred[c.purpose()]
		r.attempt(c)
	}
}

// lookUp returns the group of a call and its route. If there is none, it answers the call.
func (r *Relay) lookUp(c *call) (*directory.Group, *route) {
	g := r.config.Directory().Group(c.Group)
	if c.Group == core.DefaultGroup && r.config.DefaultLeader != nil {
		g = &directory.Group{ID: c.Group, Name: core.DefaultMachine, State: directory.Ready,
			Replicas: []core.NodeID{r.config.DefaultLeader()}}
	}
	if g == nil || g.State == directory.Dropped {
		r.finish(c, core.Reply{Err: core.ErrNoMachine})
		return nil, nil
	}
	if r.routes[g.ID] == nil {
		r.routes[g.ID] = new(route)
	}
	return g, r.routes[g.ID]
}

// attempt sends a call to the best replica that it has not been sent to, or else answers it.
func (r *Relay) attempt(c *call) {
	g, to := r.lookUp(c)
	if g == nil {
		return
	}
	switch node := r.choose(g, to, c); {
	case node != 0 && (c.fallback == nil || !r.suspects[node]):
		q := c.Request
		if c.isStale() { // as on one node, no answer is older than the one before
			q.AtLeast = max(q.AtLeast, to.seen)
		}
		c.tried = append(c.tried, node)
		if s := r.session(node); s != nil {
			r.send(s, c, &q)
		} else {
			r.attempt(c)
		}
	case c.fallback != nil:
		r.finish(c, *c.fallback)
	default:
		r.finish(c, core.Reply{Err: &wordedError{
			fmt.Sprintf("no replica of the machine %s answers (on the nodes %v)", g.Name, g.Replicas),
			[]error{&core.NotLeaderError{}},
		}})
	}
}

// choose returns the replica for the next attempt, or zero. One that is suspected comes last, and
// is greeted meanwhile.
func (r *Relay) choose(g *directory.Group, to *route, c *call) (chosen core.NodeID) {
	best := [...]core.NodeID{to.preferred[c.purpose()], to.preferred[toLead], g.Leader}
	for _, nodes := range [...][]core.NodeID{best[:], g.Replicas, g.Holders} {
		for _, node := range nodes {
			switch {
			case node == 0 || node == r.config.Node || slices.Contains(c.tried, node):
			case r.isUnheard(node):
			case !r.suspects[node]:
				return node
			case r.session(node) != nil && chosen == 0:
				chosen = node
			}
		}
	}
	return chosen
}

// isUnheard reports whether a node has been silent for so long that no call should wait for it. It
// greets such a node, whose welcome ends that.
func (r *Relay) isUnheard(node core.NodeID) bool {
	if r.config.IsSilent == nil || !r.config.IsSilent(node) {
		return false
	}
	s := r.session(node)
	return s == nil || s.envelope.Token == 0
}

// judge learns from the reply of a replica, and passes it on unless another may have a better one.
func (r *Relay) judge(c *call, from core.NodeID, reply core.Reply) {
	to := r.routes[c.Group]
	if to == nil { // the machine was dropped meanwhile
		to = new(route)
	}
	if e, ok := errors.AsType[*core.NotLeaderError](reply.Err); ok && e.Leader != 0 {
		reply.Leader = e.Leader
	}
	if reply.Leader != 0 {
		to.preferred[toLead] = reply.Leader
	}
	switch err := reply.Err; {
	case errors.Is(err, core.ErrUnknownOutcome):
		r.finish(c, reply)
	case errors.Is(err, core.ErrNoGroup), errors.Is(err, core.ErrNoMachine),
		errors.Is(err, core.ErrClosed): // each would be mistaken for a statement about this node
		if to.preferred[toLead] == from {
			to.preferred[toLead] = 0
		}
		r.attempt(c)
	case errors.Is(err, core.ErrNotLeader), errors.Is(err, core.ErrQuarantined),
		errors.Is(err, core.ErrBusy) && c.isStale() && to.seen > c.AtLeast: // it may be behind
		c.fallback = &reply
		r.attempt(c)
	case err == nil && c.op == opStatus && reply.Leader != from &&
		!slices.Contains(c.tried, reply.Leader):
		c.fallback = &reply // the leader knows more
		r.attempt(c)
	default:
		to.learn(c, from, &reply)
		r.finish(c, reply)
	}
}

// learn records that a replica has answered. It replaces one that has not.
func (to *route) learn(c *call, from core.NodeID, reply *core.Reply) {
	p := c.purpose()
	if reply.Err != nil || p == toLead {
		return
	}
	if to.preferred[p] == c.first {
		to.preferred[p] = from
	}
	if p == toRead {
		to.seen = max(to.seen, reply.Index)
	}
}

// forgetDropped removes what is kept about machines and nodes that have gone.
func (r *Relay) forgetDropped() {
	d := r.config.Directory()
	for g := range r.routes {
		if d.Group(g) == nil && g != core.DefaultGroup {
			delete(r.routes, g)
		}
	}
	for node := range r.suspects {
		if _, ok := r.config.Address(node); !ok {
			delete(r.suspects, node)
		}
	}
	r.statuses.forgetOld()
}
