package credentials

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// defaultLifetime is how long a token is valid by default.
const defaultLifetime = 90 * 24 * time.Hour

func newToken(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "token", Usage: "create, list and revoke tokens",
		Description: "Manages bearer tokens. A token has the roles of its user.\n\n" +
			"  tidelock token create shop",
		Subcommands: []*cli.Command{
			command(env, cli.Command{
				Name: "create", Usage: "create a token and print it", ArgsUsage: "USER",
				Description: "Prints a new token. The cluster stores only its hash, so it cannot be shown\n" +
					"again.\n\n  tidelock token create shop --expires 24h",
				Flags: []cli.Flag{&cli.DurationFlag{
					Name: "expires", Value: defaultLifetime, DefaultText: "2160h, 90 days",
					Usage: "`TIME` after which the token expires; 0: never",
				}},
			}, createToken),
			command(env, cli.Command{
				Name: "list", Usage: "list the tokens",
				Description: "Lists the IDs of the tokens of all users.\n\n  tidelock token list",
			}, listTokens),
			command(env, cli.Command{
				Name: "revoke", Usage: "revoke a token", ArgsUsage: "ID",
				Description: "Revokes a token, also on open connections and streams.\n\n" +
					"  tidelock token revoke 3f1c09a7be52",
			}, func(c *cli.Context, o connect.Options) error {
				return change(c.Context, o, access.Change{Op: access.RevokeToken, TokenID: c.Args().First()})
			}),
		},
	}
}

// created is a new token in JSON.
type created struct {
	access.TokenSummary
	Token string `json:"token"`
}

// Text implements connect.Result. It prints only the token, so that the output can be a token file.
func (c created) Text(w io.Writer) error {
	_, err := fmt.Fprintln(w, c.Token)
	return err
}

func createToken(c *cli.Context, o connect.Options) error {
	user, expires := c.Args().First(), int64(0)
	if lifetime := c.Duration("expires"); lifetime < 0 {
		return exit.Usagef("--expires must not be negative, got %v", lifetime)
	} else if lifetime > 0 {
		expires = agreedTime(c.Context, o).Add(lifetime).UnixMilli()
	}
	secret, token := access.NewToken(user, expires)
	_, err := o.Access(c.Context, access.Request{
		Change: &access.Change{Op: access.CreateToken, User: user, Token: &token},
	}, nil)
	if err == nil && !o.JSON {
		quote.Fprintf(o.Err, "token %s of %s, expires %s; it is shown only once\n", token.ID(), user,
			expiry(expires))
	}
	summary := access.TokenSummary{ID: token.ID(), User: user, Expires: expires}
	return o.Print(created{summary, secret}, err)
}

// agreedTime returns the time by which the cluster lets tokens expire, or else that of this host.
func agreedTime(ctx context.Context, o connect.Options) time.Time {
	var status core.NodeStatus
	_ = o.With(func(s *connect.Session) (err error) { // the change that follows reports an error
		status, err = s.Status(ctx)
		return err
	})
	if status.AgreedTime == 0 {
		return time.Now()
	}
	return time.Unix(0, status.AgreedTime)
}

func expiry(ms int64) string {
	if ms == 0 {
		return "never"
	}
	return time.UnixMilli(ms).UTC().Format(time.RFC3339)
}

func listTokens(c *cli.Context, o connect.Options) error {
	users, err := summaries(c.Context, o)
	tokens := tokenList{}
	for _, u := range users {
		tokens = append(tokens, u.Tokens...)
	}
	return o.Print(tokens, err)
}

type tokenList []access.TokenSummary

// Text implements connect.Result.
func (l tokenList) Text(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "ID\tUSER\tEXPIRES")
	for _, t := range l {
		quote.Fprintf(table, "%s\t%s\t%s\n", t.ID, t.User, expiry(t.Expires))
	}
	return table.Flush()
}
