package devcluster

import (
	"context"
	"errors"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server"
)

// Do submits a command or a query within the process, at the newest leader or else at any running
// node. Unlike a client it may send the call of a route. It may be called from any goroutine.
func (c *Cluster) Do(ctx context.Context, kind core.RequestKind, data []byte) ([]byte, error) {
	reply, err := c.Send(ctx, kind, data)
	return reply.Result.Value, err
}

// Send is Do with the whole reply.
func (c *Cluster) Send(
	ctx context.Context, kind core.RequestKind, data []byte,
) (core.Reply, error) {
	var best *server.Node
	var term core.Term
	for _, m := range c.members {
		n := m.running.Load()
		if n == nil {
			continue
		}
		if best == nil {
			best = n
		}
		for _, g := range n.Status().Groups {
			if g.Group == core.DefaultGroup && g.Role == "leader" && g.Term > term {
				best, term = n, g.Term
			}
		}
	}
	if best == nil {
		return core.Reply{}, errors.New("no node is running")
	}
	return best.Do(ctx, core.Request{Kind: kind, Data: data})
}
