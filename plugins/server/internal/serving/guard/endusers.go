package guard

import (
	"sync"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/serving/issuer"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// fetching holds the calls that wait for the keys of an issuer.
type fetching struct {
	mu      sync.Mutex
	calls   []*call
	backlog backlog
	rounds  atomic.Uint64 // counts the calls of resumeFetching
}

// endUser returns the end user whose JSON Web Token a call has. After login.ErrWaiting, the call is
// checked again.
func (b *batch) endUser(c *call) (identity, error) {
	g := b.guard
	who, err := g.verifyToken(c)
	if err != nil {
		return identity{}, err
	}
	u := b.policy.User(who.Issuer)
	if u == nil {
		return identity{}, unauthenticated(
			"there is no user " + who.Issuer + ", from which the end users of that issuer take their roles")
	}
	return identity{
		account: u, name: who.Name, claims: who.Claims, naming: who.Naming,
		templates: g.templatesOf(b.policy), claimNames: who.ClaimNames,
	}, nil
}

// OwnerOf implements core.TokenOwners.
func (g *Guard) OwnerOf(token string) string {
	if g.config.Issuers == nil {
		return ""
	}
	return g.config.Issuers.OwnerOf(token)
}

// verifyToken checks the token of a call, or makes the call wait for the keys.
func (g *Guard) verifyToken(c *call) (issuer.Identity, error) {
	q, token := &g.fetching, c.request.Credentials.Token
	for {
		round := q.rounds.Load()
		who, err := g.config.Issuers.Verify(token)
		if err != issuer.ErrWaiting {
			return who, err
		}
		q.mu.Lock()
		switch {
		case g.ctx.Err() != nil:
			err = core.ErrClosed
		case q.rounds.Load() != round: // the fetch may have ended meanwhile
			err = nil
		case !q.backlog.add(c):
			err = core.ErrBusy
		default:
			q.calls, err = append(q.calls, c), login.ErrWaiting
		}
		q.mu.Unlock()
		if err != nil {
			return who, err
		}
	}
}

// fetchKeys keeps the keys of the issuers up to date until the guard is closed.
func (g *Guard) fetchKeys() {
	g.config.Issuers.Run(g.ctx, g.resumeFetching)
	g.resumeFetching()
}

// resumeFetching rechecks the calls that waited for keys.
func (g *Guard) resumeFetching() {
	q := &g.fetching
	q.mu.Lock()
	calls := q.calls
	q.calls, q.backlog = nil, backlog{}
	q.rounds.Add(1)
	q.mu.Unlock()
	if len(calls) > 0 {
		g.checkAgain(calls)
	}
}
