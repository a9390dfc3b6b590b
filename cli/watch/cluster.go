package watch

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// statusPause is the time between two requests for the members.
const statusPause = time.Second

// cluster is a core.Service for queries over the client of the command. It numbers the endpoints
// from 1 on, and takes these numbers for the ids of nodes.
type cluster struct {
	options Options
	client  connect.Client
	ctx     context.Context
	fail    context.CancelCauseFunc // ends ctx, and so the watch
	running sync.WaitGroup

	answered atomic.Pointer[string] // the endpoint that has answered last

	mu       sync.Mutex
	numbered []string // all endpoints so far
}

// greet sends one query that lists nothing, so that a watch which cannot begin fails like other
// commands do.
func (c *cluster) greet() error {
	data, err := scripting.EncodeCall(c.options.Query, c.options.Topic, 0, 0)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	r := core.Request{Level: core.Linearizable, Data: data}
	if c.options.Target != "" {
		r.Level = core.Stale // it may have what --from asks for, even without a leader
	}
	_, err = c.query(r)
	return err
}

// list returns the numbers of the endpoints that the client uses now.
func (c *cluster) list() (nodes []core.NodeID) {
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, address := range c.endpoints() {
		if !slices.Contains(c.numbered, address) {
			c.numbered = append(c.numbered, address)
		}
		nodes = append(nodes, core.NodeID(slices.Index(c.numbered, address)+1))
	}
	return nodes
}

// endpoints returns those of the flags, and those that the client has learned.
func (c *cluster) endpoints() (addresses []string) {
	if learner, ok := c.client.(interface{ Endpoints() []string }); ok {
		return learner.Endpoints()
	}
	for _, e := range c.options.Endpoints {
		addresses = append(addresses, e.Address)
	}
	return addresses
}

// followMembers reads a status every statusPause until ctx ends. From it, the client learns the
// addresses of new members.
func (c *cluster) followMembers() {
	for c.ctx.Err() == nil {
		c.Status()
		select {
		case <-time.After(statusPause):
		case <-c.ctx.Done():
		}
	}
}

// Submit implements core.Service.
func (c *cluster) Submit(requests []core.Request) {
	for _, r := range requests {
		c.running.Go(func() { // ends with ctx
			reply, err := c.query(r)
			r.Caller.Replied(r.Token, c.replyOf(reply, err))
		})
	}
}

func (c *cluster) query(r core.Request) (client.Reply, error) {
	ctx, target := c.ctx, c.options.Target
	if r.Deadline != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, time.Unix(0, r.Deadline))
		defer cancel()
	}
	if r.Node != 0 {
		c.mu.Lock()
		target = c.numbered[r.Node-1]
		c.mu.Unlock()
	}
	reply, err := c.client.Do(ctx, client.Request{
		Kind: core.RequestQuery, Level: r.Level, AtLeast: r.AtLeast, Data: r.Data, Target: target,
	})
	if err == nil && r.Node == 0 {
		c.answered.Store(&reply.Endpoint)
	}
	return reply, err
}

// replyOf converts the outcome of a query. The client reports a restored cluster to one request
// only, whichever that is.
func (c *cluster) replyOf(reply client.Reply, err error) core.Reply {
	if errors.Is(err, client.ErrRestored) {
		c.fail(err)
	}
	r := core.Reply{Index: reply.Index, Leader: reply.Leader, Result: core.Result{Value: reply.Value}}
	if f, ok := errors.AsType[*core.Failure](err); ok {
		r.Result.Failure = f
	} else {
		r.Err = err
	}
	return r
}

// Status implements core.Service. It is that of the node which has answered last, or its public
// part, or empty.
func (c *cluster) Status() core.NodeStatus {
	status, _ := c.client.Status(c.ctx, *c.answered.Load())
	return status
}
