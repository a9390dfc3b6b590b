package credentials

import (
	"cmp"
	"fmt"
	"io"
	"os"
	"slices"
	"text/tabwriter"

	"github.com/urfave/cli/v2"
	"golang.org/x/term"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins"
)

func newUser(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "user", Usage: "add, list and remove users",
		Description: "Manages the users of a cluster. They take effect after tidelock access\n" +
			"enable.\n\n" +
			"  tidelock user add ann --role read\n" +
			"  tidelock user list",
		Subcommands: []*cli.Command{
			command(env, cli.Command{
				Name: "add", Usage: "add a user", ArgsUsage: "NAME",
				Description: "Adds a user. Without --password or --no-password, it reads the password\n" +
					"from standard input.\n\n" +
					"  tidelock user add root --role admin\n" +
					"  tidelock user add shop --role write --no-password",
				Flags: append(append(passwordFlags(), grantFlags()...), &cli.StringSliceFlag{
					Name: "role", Usage: "`ROLE` of the user: " + roleNames + "; may be repeated",
				}, forceFlag()),
			}, withPassword(access.AddUser)),
			command(env, cli.Command{
				Name: "list", Usage: "list the users",
				Description: "Lists the users with their roles and quotas.\n\n  tidelock user list",
			}, func(c *cli.Context, o connect.Options) error { return o.Print(summaries(c.Context, o)) }),
			command(env, cli.Command{
				Name: "password", Usage: "set the password of a user", ArgsUsage: "NAME",
				Description: "Replaces a password. Users who log in with a password may change their\n" +
					"own.\n\n" +
					"  tidelock user password ann",
				Flags: passwordFlags(),
			}, withPassword(access.SetPassword)),
			command(env, cli.Command{
				Name: "quota", Usage: "set a user's quotas on each node", ArgsUsage: "NAME",
				Description: "Sets the quotas that are named, and keeps the others. 0 means no limit.\n" +
					"Requests beyond a quota are answered with busy.\n\n" +
					"  tidelock user quota ann --requests 1000 --bytes 4MiB --connections 16",
				Flags: []cli.Flag{
					&cli.Int64Flag{Name: "requests", Usage: "`NUMBER` of requests per second"},
					&cli.StringFlag{Name: "bytes", Usage: "total `SIZE` of requests in flight"},
					&cli.Int64Flag{Name: "connections", Usage: "`NUMBER` of connections with calls or streams"},
				},
			}, setQuota),
			command(env, cli.Command{
				Name: "remove", Usage: "remove a user", ArgsUsage: "NAME",
				Description: "Removes a user and the user's tokens.\n\n  tidelock user remove ann",
			}, func(c *cli.Context, o connect.Options) error {
				return change(c.Context, o, access.Change{Op: access.RemoveUser, User: c.Args().First()})
			}),
		},
	}
}

func passwordFlags() []cli.Flag {
	return []cli.Flag{
		args.Data(&cli.StringFlag{
			Name: "password", DefaultText: "standard input",
			Usage: "the new `PASSWORD`; other users of this computer can see it in the process list",
		}),
		&cli.BoolFlag{Name: "no-password", Usage: "the user has only tokens or a certificate"},
	}
}

// withPassword returns the action of an operation that sets a password.
func withPassword(op access.Op) action {
	return func(c *cli.Context, o connect.Options) error {
		roles := c.StringSlice("role")
		for _, flag := range []string{"on", args.OnMachine, everyEndUser} {
			if c.IsSet(flag) && len(roles) == 0 {
				return exit.Usagef("--%s needs --role", flag)
			}
		}
		if c.IsSet("like") && len(roles) == 0 {
			return exit.Usagef("--like needs --role provision")
		}
		next := access.Change{Op: op, User: c.Args().First(), Grants: grants(c, roles)}
		err := cmp.Or(next.Check(), checkEval(c, next.Grants))
		if err == nil {
			next.Password, err = newPassword(c, o)
		}
		if err != nil {
			return exit.Mark(err, exit.ErrUsage)
		}
		return changeGrants(c.Context, o, next)
	}
}

// newPassword returns the hash of the new password, or nil for none.
func newPassword(c *cli.Context, o connect.Options) (*access.Password, error) {
	switch isGiven, isNone := c.IsSet("password"), c.Bool("no-password"); {
	case isGiven && isNone:
		return nil, exit.Usagef("--password and --no-password are mutually exclusive")
	case isNone:
		return nil, nil
	case isGiven:
		return access.NewPassword(c.String("password"), access.Iterations)
	}
	password, err := readPassword(o)
	if err != nil {
		return nil, fmt.Errorf("read the password from standard input: %w; or use --password or "+
			"--no-password", err)
	}
	return access.NewPassword(password, access.Iterations)
}

// readPassword reads standard input. On a terminal it asks twice, without an echo.
func readPassword(o connect.Options) (string, error) {
	in, ok := o.In.(*os.File)
	if !ok || !term.IsTerminal(int(in.Fd())) {
		return connect.ReadSecret(o.In)
	}
	var typed [2]string
	for i, prompt := range []string{"New password: ", "Again: "} {
		fmt.Fprint(o.Err, prompt)
		line, err := term.ReadPassword(int(in.Fd()))
		fmt.Fprintln(o.Err)
		if err != nil {
			return "", err
		}
		typed[i] = string(line)
	}
	if typed[0] != typed[1] {
		return "", exit.Usagef("the passwords differ")
	}
	return typed[0], nil
}

func setQuota(c *cli.Context, o connect.Options) error {
	if !slices.ContainsFunc([]string{"requests", "bytes", "connections"}, c.IsSet) {
		return exit.Usagef("user quota needs --requests, --bytes or --connections")
	}
	var size plugins.Bytes
	if err := size.UnmarshalText([]byte(cmp.Or(c.String("bytes"), "0"))); err != nil {
		return exit.Usagef("--bytes: %v", err)
	}
	users, err := summaries(c.Context, o)
	if err != nil {
		return o.Report(err, 0)
	}
	next := access.Change{Op: access.SetQuota, User: c.Args().First()}
	for _, u := range users {
		if u.Name == next.User {
			next.Quota = u.Quota
		}
	}
	set := func(flag string, limit *int64, value int64) {
		if c.IsSet(flag) {
			*limit = value
		}
	}
	set("requests", &next.Quota.Requests, c.Int64("requests"))
	set("bytes", &next.Quota.Bytes, int64(size))
	set("connections", &next.Quota.Connections, c.Int64("connections"))
	return change(c.Context, o, next)
}

type userList []access.Summary

// Text implements connect.Result.
func (l userList) Text(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintln(table, "USER\tPASSWORD\tTOKENS\tREQUESTS/S\tBYTES\tCONNECTIONS\tROLES")
	for _, u := range l {
		password, q := "no", u.Quota
		if u.HasPassword {
			password = "yes"
		}
		quote.Fprintf(table, "%s\t%s\t%d\t%s\t%s\t%s\t%s\n", u.Name, password, len(u.Tokens),
			limit(q.Requests), limit(plugins.Bytes(q.Bytes)), limit(q.Connections), listed(u.Grants))
	}
	return table.Flush()
}

func limit[T ~int64](n T) string {
	if n == 0 {
		return "-"
	}
	return fmt.Sprint(n)
}
