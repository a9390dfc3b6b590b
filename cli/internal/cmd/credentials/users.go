package credentials

import (
	"context"
	"errors"
	"io"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// NewUsers returns the groups of commands for access control: user, token, role and access.
// Passwords and tokens are hashed here, so that the log never contains them.
func NewUsers(env connect.Env) []*cli.Command {
	return []*cli.Command{newUser(env), newToken(env), newRole(env), newAccess(env)}
}

// action carries out a command whose arguments were counted.
type action func(c *cli.Context, o connect.Options) error

// command completes a command that asks the cluster. It has an argument for each word of ArgsUsage.
func command(env connect.Env, c cli.Command, run action) *cli.Command {
	n := len(strings.Fields(c.ArgsUsage))
	c.Flags, c.Action = append(connect.Flags(), c.Flags...), connect.Action(env, n, n, run)
	return &c
}

// changed is the result of a change in JSON.
type changed struct {
	Leader string     `json:"leader"`
	Index  core.Index `json:"index"`
}

// Text implements connect.Result.
func (c changed) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK leader=%s index=%d\n", strings.TrimPrefix(c.Leader, "node"),
		c.Index)
	return err
}

// change makes a change and prints the result.
func change(ctx context.Context, o connect.Options, c access.Change) error {
	if err := c.Check(); err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	reply, err := o.Access(ctx, access.Request{Change: &c}, nil)
	switch f, isRefused := errors.AsType[*core.Failure](err); {
	case err == nil:
		warnOfClaims(ctx, o, c)
	case !isRefused:
	case f.Code == access.CodeNotFound && c.Op == access.RevokeRole:
		err = &core.Failure{Code: f.Code, Message: f.Message + keptGrants(ctx, o, c.User)}
	}
	return o.Print(changed{exit.Node(reply.Leader), reply.Index}, err)
}

// keptGrants names the grants of a user, one of which may cover that which was not found.
func keptGrants(ctx context.Context, o connect.Options, name string) string {
	users, _ := summaries(ctx, o) // the refusal is true without them
	for _, u := range users {
		if u.Name == name && len(u.Grants) > 0 {
			return ", and keeps " + listed(u.Grants)
		}
	}
	return ""
}

// summaries returns all users.
func summaries(ctx context.Context, o connect.Options) (users userList, err error) {
	_, err = o.Access(ctx, access.Request{Users: true}, &users)
	return users, err
}
