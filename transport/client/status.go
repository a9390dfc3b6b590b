package client

import (
	"context"
	"iter"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/internal/ctxerr"
)

// StatusAt requests the status of the node at an endpoint, on a connection that it closes
// afterwards. It uses Endpoints only to verify a certificate.
func (c Config) StatusAt(ctx context.Context, endpoint string) (core.NodeStatus, error) {
	c.given, c.Endpoints = c.Endpoints, []string{endpoint}
	client, err := New(c)
	if err != nil {
		return core.NodeStatus{}, err
	}
	defer client.Close()
	return client.Status(ctx, endpoint)
}

// inTurn yields the endpoints to ask for a status: only, or all if that is empty. Each but the last
// has half of the time that is left in ctx, so that one that hangs does not use it up. ctx has a
// deadline.
func (c *Client) inTurn(ctx context.Context, only string) iter.Seq2[context.Context, string] {
	return func(yield func(context.Context, string) bool) {
		all := c.statusOrder()
		if only != "" {
			yield(ctx, only)
			return
		}
		deadline, _ := ctx.Deadline()
		for _, e := range all[:len(all)-1] {
			limited, cancel := context.WithTimeout(ctx, time.Until(deadline)/2)
			isWanted := yield(limited, e.address)
			hasHung := ctxerr.Of(limited) != nil && ctxerr.Of(ctx) == nil
			cancel()
			if !isWanted {
				return
			}
			if hasHung {
				c.avoid(e)
			}
		}
		yield(ctx, all[len(all)-1].address)
	}
}

// statusOrder follows the names, and returns the rotation with the endpoints that are down last.
func (c *Client) statusOrder() []*endpoint {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.refreshNames(ageWithStatus)
	var up, down []*endpoint
	for _, e := range c.endpoints.rotation {
		if e.isDown() {
			down = append(down, e)
		} else {
			up = append(up, e)
		}
	}
	return append(up, down...)
}
