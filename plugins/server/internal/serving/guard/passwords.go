package guard

import (
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/transport/api/login"
)

// guessBurst is how many new passwords a host may try for a name at once. Then it is one a second.
// The limits of transport/api/gateway stay below these.
const guessBurst = 10

// newPasswords returns the queue of the calls whose passwords are hashed.
func (g *Guard) newPasswords() *login.Queue[*call] {
	return login.New(login.Config[*call]{
		Limit:  login.Limit{Burst: guessBurst, Interval: time.Second},
		Verify: g.verify, Resume: func(calls []*call, _ error) { g.checkAgain(calls) },
		Go: g.spawn, Now: g.config.Clock.Now,
	})
}

// checkPassword returns nil if a call has the password of a user, who may be nil. After
// login.ErrWaiting, the call is checked again.
func (g *Guard) checkPassword(c *call, u *access.User) error {
	a := login.Attempt{From: c.request.Credentials}
	if u != nil {
		a.Stored = u.Password
	}
	return g.passwords.Check(a, c, len(c.request.Data))
}

// verify hashes a password.
func (g *Guard) verify(a login.Attempt, _ bool) error {
	switch {
	case g.ctx.Err() != nil:
		return core.ErrClosed
	case a.Stored.Matches(a.From.Password):
		return nil
	case a.Stored != nil: // an unknown name may be a password
		g.config.Log.Warn("wrong password", "user", a.From.User, "from", a.From.Address)
	}
	return unauthenticated("the user or the password is wrong")
}
