package gateway

import (
	"context"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	// pollPause is the time between two polls of all nodes.
	pollPause = 250 * time.Millisecond
	// pollTime is the time that a node has for its answer.
	pollTime = 2 * time.Second
)

// view is the result of a poll. It is not modified once it is published.
type view struct {
	origin    client.Origin
	best      node                   // of the highest rank; zero: none has answered
	ready     []string               // addresses of the nodes that are ready
	addresses map[core.NodeID]string // of the nodes that have answered
	ids       []core.NodeID          // of the same nodes
}

// node is the answer of one endpoint.
type node struct {
	address string
	status  core.NodeStatus
	rank    rank
}

// rank orders nodes by how well they stand for the cluster.
type rank uint8

const (
	absent rank = iota // no answer, or one from another cluster
	notReady
	ready
	leading
)

// watch polls the nodes until ctx ends or the history changes.
func (g *Gateway) watch(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(pollPause):
		}
		if !g.poll(ctx) {
			close(g.restored)
			return
		}
	}
}

// poll asks all nodes for their status and publishes a view. It returns false instead if the
// history has changed.
func (g *Gateway) poll(ctx context.Context) bool {
	origin, isFirst := g.client.Origin(ctx)
	if !isFirst {
		return false
	}
	ctx, cancel := context.WithTimeout(ctx, pollTime)
	defer cancel()
	addresses := g.client.Endpoints()
	nodes := make([]node, len(addresses))
	var asking sync.WaitGroup
	for i, address := range addresses {
		asking.Go(func() { // ends with ctx
			// A refusal comes with the public part of the status, which is enough.
			if status, err := g.client.Status(ctx, address); err == nil || status.Access {
				nodes[i] = node{address, status, rankOf(status, origin)}
			}
		})
	}
	asking.Wait()
	v := &view{origin: origin, addresses: map[core.NodeID]string{}}
	for _, n := range nodes {
		v.add(n)
	}
	g.view.Store(v)
	return true
}

// add adds a node, unless it is absent or known under another address.
func (v *view) add(n node) {
	if n.rank == absent || v.addresses[n.status.Node] != "" {
		return
	}
	v.addresses[n.status.Node], v.ids = n.address, append(v.ids, n.status.Node)
	if n.rank >= ready {
		v.ready = append(v.ready, n.address)
	}
	if n.rank > v.best.rank {
		v.best = n
	}
}

func rankOf(s core.NodeStatus, own client.Origin) rank {
	origin := client.Origin{Cluster: s.Cluster}
	if s.History != nil {
		origin.History = *s.History
	}
	if !own.Fits(origin) {
		return absent
	}
	if _, isReady := api.Checks(s, false); !isReady {
		return notReady
	}
	if g, _ := s.Group(core.DefaultGroup); g.Leader == s.Node {
		return leading
	}
	return ready
}
