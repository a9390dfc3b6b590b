package gateway

import (
	"context"
	"errors"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/login"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// For a node, all clients of a gateway are one host, which may try 10 passwords for a name and then
// one a second. The gateway keeps below that, so that no node refuses a right password because of
// the wrong ones of another client. One host gets only a part of what all may try.
const (
	hostBurst, hostInterval = 5, 4 * time.Second
	allBurst, allInterval   = 9, 1100 * time.Millisecond
	// reverifyTime is how long a wrong password costs nothing, because the node remembers it.
	reverifyTime = 10 * time.Second
)

// passwords passes on only the requests with a password that a node has accepted before. The nodes
// still check each request.
type passwords struct {
	ctx     context.Context // the gateway's context
	guard   core.Guard
	queue   *login.Queue[func(error)]
	began   time.Time
	guesses login.Guesses // shared by all hosts; only verify uses it
}

// newPasswords returns passwords whose goroutine ends soon after ctx.
func newPasswords(ctx context.Context, guard core.Guard) *passwords {
	p := &passwords{ctx: ctx, guard: guard, began: time.Now()}
	p.queue = login.New(login.Config[func(error)]{
		Limit: login.Limit{Burst: hostBurst, Interval: hostInterval}, Reverify: reverifyTime,
		Verify: p.verify, Now: p.now, Go: func(f func()) { go f() },
		Resume: func(waiting []func(error), err error) {
			for _, resume := range waiting {
				resume(err)
			}
		},
	})
	return p
}

func (p *passwords) now() core.Instant { return core.Instant(time.Since(p.began)) }

// check calls then once, with nil if a request may be passed on. It does not block.
func (p *passwords) check(from *core.Credentials, bytes int, then func(error)) {
	if err := p.queue.Check(login.Attempt{From: from}, then, bytes); err != login.ErrWaiting {
		then(err)
	}
}

// verify asks a node about a password.
func (p *passwords) verify(a login.Attempt, isNew bool) error {
	if limit := (login.Limit{Burst: allBurst, Interval: allInterval}); isNew {
		if !p.guesses.Allows(a.From.User, limit, p.now()) {
			return limit.Exceeded()
		}
		p.guesses.Add(a.From.User, limit, p.now())
	}
	ctx := core.WithCredentials(p.ctx, a.From)
	err := api.Authorize(ctx, p.guard, access.Operation(access.Describe))
	if err == nil || core.IsDenied(err) || errors.Is(err, access.ErrQuota) {
		return err
	}
	// The request itself was not sent, whatever has become of this one.
	return fmt.Errorf("%w: %w: check the password: %v", client.ErrUnavailable, core.ErrBusy, err)
}

// hasPassword reports whether the nodes would check a password in these credentials.
func (g *Gateway) hasPassword(from *core.Credentials) bool {
	return from != nil && from.Token == "" && from.User != "" && g.view.Load().best.status.Access
}

// submitWithPassword passes a request on, or answers it, once its password is checked.
func (g *Gateway) submitWithPassword(r core.Request) {
	g.passwords.check(r.Credentials, len(r.Data), func(err error) {
		if err == nil {
			g.relay.Submit([]core.Request{r})
		} else if f, ok := errors.AsType[*core.Failure](err); ok {
			r.Caller.Replied(r.Token, core.Reply{Result: core.Result{Failure: f}})
		} else {
			r.Caller.Replied(r.Token, core.Reply{Err: err})
		}
	})
}

// admit returns nil if a request with the credentials of ctx may be passed on.
func (g *Gateway) admit(ctx context.Context) error {
	from := core.CredentialsOf(ctx)
	if err := g.closedRefusal(); err != nil || !g.hasPassword(from) {
		return err
	}
	checked := make(chan error, 1)
	g.passwords.check(from, 0, func(err error) { checked <- err })
	select {
	case err := <-checked:
		return err
	case <-ctx.Done():
		return ctx.Err()
	}
}
