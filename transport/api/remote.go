package api

import (
	"context"
	"errors"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// statusPause is the time between two requests of a Remote for the members.
	statusPause = time.Second
	// maxStatuses bounds those requests in a statusPause, of Remotes that share connections.
	maxStatuses = 32
	// stallPause is the time before a stream that has stalled is continued.
	stallPause = 100 * time.Millisecond
)

// RemoteClient is what a Remote needs of a *client.Client.
type RemoteClient interface {
	Do(ctx context.Context, r client.Request) (client.Reply, error)
	Status(ctx context.Context, endpoint string) (core.NodeStatus, error)
	Endpoints() []string
}

// Remote runs Streams outside of the cluster, over a client. A query has the credentials of the
// context of its stream, or else those of the client.
type Remote struct {
	nodes   *remoteNodes
	relay   *Relay // nil with a target
	streams *Streams
}

// NewRemote returns the streams of a cluster, or of the one endpoint target if that is not empty.
// They end with Close.
func NewRemote(c RemoteClient, target string) *Remote {
	n := &remoteNodes{client: c, target: target}
	n.ctx, n.fail = context.WithCancelCause(context.Background())
	n.answered.Store(&target)
	if target != "" {
		return &Remote{nodes: n, streams: NewStreams(n)}
	}
	n.running.Go(n.followMembers) // ends with Close
	relay := NewRelay(n, n.list)
	return &Remote{nodes: n, relay: relay, streams: NewStreams(relay)}
}

// Run calls a function that reads streams. Its context also ends with Close, and when the cluster
// was restored; Run then returns core.ErrClosed or client.ErrRestored.
func (r *Remote) Run(ctx context.Context, read func(context.Context, *Streams) error) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	defer context.AfterFunc(r.nodes.ctx, cancel)()
	err := read(ctx, r.streams)
	if r.Err() != nil {
		return r.Err()
	}
	return err
}

// Wait is Streams.Wait. Like Run it ends with r, but keeps the outcome of a call that was sent.
func (r *Remote) Wait(ctx context.Context, command Waiting) (reply core.Reply, err error) {
	end := r.Run(ctx, func(ctx context.Context, s *Streams) error {
		reply, err = s.Wait(ctx, command)
		return nil
	})
	if end != nil && errors.Is(err, context.Canceled) && OutcomeOf(err).Carried == No {
		err = end
	}
	return reply, err
}

// Err returns why all streams of r have ended, or nil.
func (r *Remote) Err() error { return context.Cause(r.nodes.ctx) }

// Close ends all streams. After it no goroutine of r runs. It does not close the client.
func (r *Remote) Close() {
	r.nodes.fail(core.ErrClosed)
	r.streams.Close()
	if r.relay != nil {
		r.relay.Close()
	}
	r.nodes.running.Wait()
}

// Resume calls stream again after each ErrStalled, unless stalled returns an error for it.
func Resume(ctx context.Context, stream func() error, stalled func(error) error) error {
	for {
		err := stream()
		if !errors.Is(err, ErrStalled) {
			return err
		}
		if err := stalled(err); err != nil {
			return err
		}
		if err := sleep.For(ctx, stallPause); err != nil {
			return err
		}
	}
}

// remoteNodes is a core.Service for queries over a client. It numbers the endpoints from 1 on, and
// takes these numbers for the ids of nodes.
type remoteNodes struct {
	client  RemoteClient
	target  string
	ctx     context.Context
	fail    context.CancelCauseFunc // ends ctx, and so all streams
	running sync.WaitGroup

	answered atomic.Pointer[string] // the endpoint that answered last; empty: none

	mu       sync.Mutex
	numbered []string // all endpoints so far
}

// list returns the numbers of the endpoints that the client uses now.
func (n *remoteNodes) list() (nodes []core.NodeID) {
	n.mu.Lock()
	defer n.mu.Unlock()
	for _, address := range n.client.Endpoints() {
		if !slices.Contains(n.numbered, address) {
			n.numbered = append(n.numbered, address)
		}
		nodes = append(nodes, core.NodeID(slices.Index(n.numbered, address)+1))
	}
	return nodes
}

// followMembers reads a status every statusPause until ctx ends. From it, the client learns the
// addresses of new members. If the client says that it shares its connections with many Remotes,
// they read at most maxStatuses in that time together.
func (n *remoteNodes) followMembers() {
	for n.ctx.Err() == nil {
		n.Status()
		pause := statusPause
		if c, ok := n.client.(interface{ Remotes() int }); ok {
			pause = max(pause, pause*time.Duration(c.Remotes())/maxStatuses)
		}
		_ = sleep.For(n.ctx, pause)
	}
}

// Submit implements core.Service.
func (n *remoteNodes) Submit(requests []core.Request) {
	for _, r := range requests {
		n.running.Go(func() { // ends with ctx
			r.Caller.Replied(r.Token, n.replyOf(n.query(r)))
		})
	}
}

func (n *remoteNodes) query(r core.Request) (client.Reply, error) {
	ctx, target := n.ctx, n.target
	if r.Deadline != 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithDeadline(ctx, time.Unix(0, r.Deadline))
		defer cancel()
	}
	if r.Node != 0 {
		n.mu.Lock()
		target = n.numbered[r.Node-1]
		n.mu.Unlock()
	}
	reply, err := n.client.Do(ctx, client.Request{
		Kind: core.RequestQuery, Level: r.Level, AtLeast: r.AtLeast, Data: r.Data, Target: target,
		Credentials: r.Credentials,
	})
	if err == nil && r.Node == 0 {
		n.answered.Store(&reply.Endpoint)
	}
	return reply, err
}

// replyOf converts the outcome of a query. The client reports a restored cluster to one request
// only, whichever that is.
func (n *remoteNodes) replyOf(reply client.Reply, err error) core.Reply {
	if errors.Is(err, client.ErrRestored) {
		n.fail(err)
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
func (n *remoteNodes) Status() core.NodeStatus {
	status, _ := n.client.Status(n.ctx, *n.answered.Load())
	return status
}
