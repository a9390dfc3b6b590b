package discovery

import (
	"context"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core/sleep"
)

// A node whose clients need a login serves nobody while access control is off. So Init asks such a
// node, on the discovery port, to add an admin. Only the hash of the token leaves Init.

// firstAdmin is the request for the admin of a new cluster.
type firstAdmin struct {
	adminRequest
	at *node // nil: no node needs a login
}

// prepareAdmin makes and saves the token, if a node of a survey needs a login.
func (c InitConfig) prepareAdmin(s *survey) (a firstAdmin, err error) {
	for _, n := range s.nodes {
		if n.NeedsLogin && a.at == nil {
			a.at = n
		}
	}
	if a.at != nil && c.NewToken != nil {
		a.TokenHash, err = c.NewToken()
	}
	return a, err
}

// add repeats the request until the node has carried it out.
func (a firstAdmin) add(ctx context.Context, client *client) error {
	for a.at != nil {
		err := client.post(ctx, a.at.via, pathAdmin, a.adminRequest, new(struct{}))
		if err == nil {
			break
		}
		if sleep.For(ctx, waitPeriod/10) != nil {
			return fmt.Errorf("the cluster is founded, but the node at %s may not have added its admin "+
				"(%w). Do not run init again; tidelock cluster why says what the cluster waits for: %w",
				a.at.Address, err, ctx.Err())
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
