// Package gateway (not meant for users) presents a cluster as one core.Service, so that the APIs of
// a node can serve it from another process. transport/client finds the leader and retries. This
// package adds what needs a view of all nodes: readiness, requests for one node, and load balancing
// of stale reads.
//
// Read next: nodes.go for that view, machines.go and refresh.go for machines other than the
// default, and docs/clients/http.md for what clients see.
package gateway

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"hash/crc32"
	"sync"
	"sync/atomic"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting/value"
	"github.com/tidelock-raft/tidelock/scripting/value/byname"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// Gateway is a core.Host, a core.Guard and an api.RemoteDescriber for one history of a cluster.
type Gateway struct {
	client    *client.Client
	relay     *api.Relay // sends through routed
	passwords *passwords
	machines  *machines // nil in the gateway of a machine other than the default
	host      *Gateway  // of the default machine; nil in that gateway itself
	cancel    context.CancelFunc
	running   sync.WaitGroup

	view        atomic.Pointer[view]
	turn        atomic.Uint64 // round-robin counter for reads
	description atomic.Pointer[description]
	isLeaving   atomic.Bool
	needsLogin  atomic.Bool // see RequireLogin
	restored    chan struct{}
}

// New returns a gateway after it has asked each node for its status once. It runs until Close.
func New(config client.Config) (*Gateway, error) {
	c, err := client.New(config)
	if err != nil {
		return nil, err
	}
	g, p, ctx := newGateway(c)
	g.passwords = newPasswords(ctx, c.Guard())
	g.machines = &machines{
		config: config, ctx: ctx, opening: make(chan struct{}, maxOpening),
		byName: map[string]*machine{},
	}
	p.poll(ctx, false)
	p.asking.Wait()
	p.publish()
	g.running.Go(func() { p.watch(ctx) }) // ends with Close
	return g, nil
}

// newGateway returns a gateway that has not polled yet, its poller, and a context that Close ends.
func newGateway(c *client.Client) (*Gateway, *poller, context.Context) {
	ctx, cancel := context.WithCancel(context.Background())
	g := &Gateway{client: c, cancel: cancel, restored: make(chan struct{})}
	g.relay = api.NewRelay(routed{g}, func() []core.NodeID { return g.view.Load().replicas })
	return g, &poller{
		Gateway: g, polled: map[string]*polled{}, answered: make(chan struct{}, 1),
	}, ctx
}

// Submit implements core.Service.
func (g *Gateway) Submit(requests []core.Request) {
	from := 0
	for i := range requests {
		if g.hasPassword(requests[i].Credentials) {
			g.relay.Submit(requests[from:i])
			g.submitWithPassword(requests[i])
			from = i + 1
		}
	}
	g.relay.Submit(requests[from:])
}

// routed is a service that sends each request to one node.
type routed struct{ *Gateway }

// Submit implements core.Service.
func (g routed) Submit(requests []core.Request) {
	v, all := g.view.Load(), g.hostView()
	for _, r := range requests {
		route := client.Route{FirstHistory: true}
		switch err := cmp.Or(v.split, g.closedRefusal(), g.refusalOf(&r)); {
		case err != nil:
			r.Caller.Replied(r.Token, core.Reply{Err: err})
			continue
		case r.Node != 0:
			if route.Only = cmp.Or(all.addresses[r.Node], v.addresses[r.Node]); route.Only == "" {
				r.Caller.Replied(r.Token, core.Reply{
					Err: fmt.Errorf("%w: the gateway reaches no node %d", api.ErrWrongNode, r.Node),
				})
				continue
			}
		case r.Kind == core.RequestDirectory:
			route.Only = all.keeperOf(r.Data)
		case len(v.ready) > 0 && isSpread(&r):
			route.First = v.ready[g.turn.Add(1)%uint64(len(v.ready))]
		}
		g.client.Forward(r, route)
	}
}

// keeperOf returns the address of the node that gets all pieces of an uploaded backup, and then its
// restore; or an empty one for another request about the directory. The choice changes only if that
// node leaves or one joins, and the new one refuses an upload without its beginning.
func (v *view) keeperOf(request []byte) (address string) {
	var r struct{ Stream uint64 }
	if json.Unmarshal(request, &r) != nil || r.Stream == 0 {
		return ""
	}
	var most uint32
	for _, id := range v.ids {
		if score := crc32.ChecksumIEEE(fmt.Append(nil, r.Stream, id)); score >= most {
			most, address = score, v.addresses[id]
		}
	}
	return address
}

// isSpread reports whether any replica answers a request as well as the leader. The reserved
// queries of streams stay with one node, which wakes them when it has applied more.
func isSpread(r *core.Request) bool {
	if r.Kind != core.RequestQuery || r.Level != core.Stale && r.Level != core.Bounded {
		return false
	}
	call := value.NewReader(r.Data)
	call.Array()
	name, _ := call.Text()
	return len(name) == 0 || name[0] != '@' || string(name) == byname.Name
}

// Status implements core.Service. It returns the last known status of the leader, or else of
// another node, with zero as its id. It has no groups after Leave, and if no node answers;
// Unreached then says so.
func (g *Gateway) Status() core.NodeStatus {
	status := ofGateway(g.view.Load().best.status)
	g.addClosed(&status)
	if g.isLeaving.Load() {
		status.Groups, status.Unreached = nil, ""
	}
	return status
}

// StatusFor implements core.Guard. It asks the node of Status, and the others if that fails.
func (g *Gateway) StatusFor(ctx context.Context) (core.NodeStatus, error) {
	if err := g.admit(ctx); err != nil {
		return core.NodeStatus{}, err
	}
	from := core.CredentialsOf(ctx)
	if from == nil {
		from = new(core.Credentials) // or the request would be the gateway's own
	}
	status, err := g.client.Status(core.WithCredentials(ctx, from), g.view.Load().best.address)
	if err != nil {
		status, err = g.client.Guard().StatusFor(ctx)
	}
	return ofGateway(status), err
}

// ofGateway removes what a client would take for the gateway's own from the status of a node.
func ofGateway(s core.NodeStatus) core.NodeStatus {
	s.Node, s.Clients = 0, nil
	return s
}

// Authorize implements core.Guard.
func (g *Gateway) Authorize(ctx context.Context, a core.Action) error {
	switch isAlone := g.isAlone(); {
	case isAlone && g.hostView().reach.isOpen && !g.isClosed():
		return nil // as the client would answer after its wait
	case isAlone:
		return errAlone()
	}
	if err := g.admit(ctx); err != nil {
		return err
	}
	return g.client.Guard().Authorize(ctx, a)
}

// OwnerOf implements core.TokenOwners.
func (g *Gateway) OwnerOf(token string) string {
	return g.client.Guard().(core.TokenOwners).OwnerOf(token)
}

// AgreedTime returns the time by which the nodes let credentials expire; see api.AgreedTime.
func (g *Gateway) AgreedTime() time.Time {
	if best := &g.view.Load().best; best.status.AgreedTime != 0 {
		return time.Unix(0, best.status.AgreedTime).Add(time.Since(best.at))
	}
	return time.Now()
}

// History returns the history of the cluster, or the zero value until it is known.
func (g *Gateway) History() core.History { return g.view.Load().origin.History }

// Restored is closed when the cluster was restored or recovered. The sessions and positions of
// clients are not valid in the new history, and the gateway refuses their requests. Close their
// connections and serve them by a new gateway, as a node that restarts would.
func (g *Gateway) Restored() <-chan struct{} { return g.restored }

// Leave makes health checks fail. Requests are served as before.
func (g *Gateway) Leave() { g.isLeaving.Store(true) }

// Close fails the requests in flight and closes the connections to the nodes.
func (g *Gateway) Close() error {
	g.cancel()
	if g.machines != nil {
		g.machines.wait()
	}
	g.running.Wait()
	g.relay.Close()
	return g.client.Close()
}
