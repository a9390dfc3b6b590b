package discovery

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

// A node whose clients need a login serves nobody while access control is off. So Init asks such a
// node, on the discovery port, to add an admin. Only the hash of the token leaves Init.

// firstAdmin is the request for the admin of a new cluster.
type firstAdmin struct {
	adminRequest
	nodes []*node // those that need a login, the founder first
}

// prepareAdmin makes and saves the token, if a node of a survey needs a login.
func (c InitConfig) prepareAdmin(s *survey, founder *node) (a firstAdmin, err error) {
	for _, n := range append([]*node{founder}, s.nodes...) {
		if n.NeedsLogin && !slices.Contains(a.nodes, n) {
			a.nodes = append(a.nodes, n)
		}
	}
	if a.nodes != nil && c.NewToken != nil {
		a.TokenHash, err = c.NewToken()
	}
	return a, err
}

// add asks the nodes in turn, until one has carried the request out.
func (a firstAdmin) add(ctx context.Context, client *client) error {
	for a.nodes != nil {
		var err error
		for _, n := range a.nodes {
			if err = client.post(ctx, n.via, pathAdmin, a.adminRequest, new(struct{})); err == nil {
				return nil
			}
		}
		if sleep.For(ctx, waitPeriod/10) != nil {
			return fmt.Errorf("the cluster is founded, but may have no admin (%w). Do not run init "+
				"again; if the token is refused, run tidelock access recover on a node's host: %w", err,
				ctx.Err())
		}
	}
	return nil
}

// answerAdmin adds the admin of a new cluster.
func (a *Agent) answerAdmin(ctx context.Context, from string, q adminRequest) (struct{}, error) {
	m := a.member.Load()
	if m == nil || !a.config.NeedsLogin {
		return struct{}{}, errors.New("the node does not run, or its clients need no login")
	}
	err := m.AddAdmin(ctx, q.TokenHash)
	if err == nil {
		a.config.Log.Info("init has added an admin, and has turned access control on", "by", from)
	}
	return struct{}{}, err
}
