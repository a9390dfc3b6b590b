package credentials

import (
	"cmp"
	"context"
	"encoding/json"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const roleNames = "read, write, operate, admin, gateway or provision"

func newRole(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "role", Usage: "grant and revoke roles",
		Description: "Manages what users may do. The roles are read (queries, events, status),\n" +
			"write (read and commands), operate (read, members, backups), admin (all of these,\n" +
			"scripts and users), gateway (forwarding the names in client certificates) and provision\n" +
			"(creating and dropping machines with the script of a template).\n\n" +
			"  tidelock role grant ann write",
		Subcommands: []*cli.Command{
			command(env, cli.Command{
				Name: "grant", Usage: "grant a role to a user", ArgsUsage: "USER ROLE",
				Description: "Grants a role to a user: " + roleNames + ".\n\n" +
					"  tidelock role grant ann write --on 'command:order_*'\n" +
					"  tidelock role grant shop write --on-machine orders\n" +
					"  tidelock role grant signup provision --on-machine 'tenant-*' --like template\n" +
					"  tidelock role grant app read --on 'query:*' --on-machine 'tenant-{tenant}'\n" +
					"  tidelock role grant app write --on-machine 'room-*' --every-end-user\n" +
					"  tidelock role grant cron operate --on cluster:backup --on cluster:status",
				Flags: append(grantFlags(), forceFlag()),
			}, changeRole(access.GrantRole)),
			command(env, cli.Command{
				Name: "revoke", Usage: "revoke a role from a user", ArgsUsage: "USER ROLE",
				Description: "Undoes role grant with the same arguments.\n\n" +
					"  tidelock role revoke ann write --on 'command:order_*'",
				Flags: grantFlags(),
			}, changeRole(access.RevokeRole)),
		},
	}
}

// everyEndUser is the flag for access.Grant.EveryEndUser.
const everyEndUser = "every-end-user"

// grantFlags returns the flags that describe a grant.
func grantFlags() []cli.Flag {
	return []cli.Flag{onFlag(), machineFlag(), likeFlag(), &cli.BoolFlag{
		Name:  everyEndUser,
		Usage: "for the user of an issuer, open all machines of the pattern to each of its end users",
	}}
}

func onFlag() cli.Flag {
	return args.Data(&cli.StringSliceFlag{
		Name: "on",
		Usage: "limit the role to `KIND:NAME`, of the kind command, query, topic, keys or cluster; " +
			"NAME may end with *; may be repeated",
		Action: refuseEmpty("--on must be KIND:NAME"),
	})
}

// machineFlag differs from that of other commands: neither the environment nor a context sets it,
// which would change a grant unnoticed.
func machineFlag() cli.Flag {
	return &cli.StringSliceFlag{
		Name: args.OnMachine,
		Usage: "limit the role to the machine `NAME`, which may end with *, or contain {CLAIM} for end " +
			"users; may be repeated; without it, read and write are for the machine default, and other " +
			"roles for the whole cluster",
		Action: refuseEmpty("--on-machine must be a name"),
	}
}

func likeFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "like", Usage: "for the role provision, the machine `TEMPLATE` whose script it may use",
	}
}

// refuseEmpty returns the action of a flag that limits a grant: an unset variable of the shell must
// not grant everything.
func refuseEmpty(rule string) func(*cli.Context, []string) error {
	return func(_ *cli.Context, values []string) error {
		if slices.Contains(values, "") {
			return exit.Usagef("%s, got an empty value", rule)
		}
		return nil
	}
}

// evalPermissions has the permissions that allow the scripts of Redis.
var evalPermissions = []string{
	"command:eval", "command:evalsha", "query:eval_ro", "query:evalsha_ro",
}

// forceFlag is the flag that checkEval reads.
func forceFlag() cli.Flag {
	return &cli.BoolFlag{
		Name: "force", DisableDefaultText: true,
		Usage: "grant eval, although on a Redis machine its scripts may call every command",
	}
}

// checkEval refuses a grant that names some commands or queries, and allows all by a Redis script.
func checkEval(c *cli.Context, all []access.Grant) error {
	for _, g := range all {
		prefix, isPrefix := strings.CutSuffix(g.On, "*")
		kind, name, _ := strings.Cut(prefix, ":")
		allows := func(p string) bool { return p == g.On || isPrefix && strings.HasPrefix(p, prefix) }
		if name != "" && slices.ContainsFunc(evalPermissions, allows) && !c.Bool("force") {
			return exit.Usagef("on a Redis machine, %s allows every %s, since a script may call any; "+
				"if that is meant, or the machine is another, add --force", g.On, kind)
		}
	}
	return nil
}

func changeRole(op access.Op) action {
	return func(c *cli.Context, o connect.Options) error {
		all := grants(c, c.Args().Tail())
		if err := checkEval(c, all); err != nil && op == access.GrantRole {
			return err
		}
		return changeGrants(c.Context, o, access.Change{Op: op, User: c.Args().First(), Grants: all})
	}
}

// changeGrants is change, and then warns of a machine that does not exist.
func changeGrants(ctx context.Context, o connect.Options, c access.Change) error {
	err := change(ctx, o, c)
	if err != nil || c.Op == access.RevokeRole || len(c.Grants) == 0 {
		return err
	}
	if like := c.Grants[0].Like; like != "" && like != core.DefaultMachine && isMissing(ctx, o, like) {
		quote.Fprintf(o.Err, "warning: there is no machine %s, so user %s can create no machine until "+
			"it exists: tidelock machine create %[1]s --script FILE\n", like, c.User)
	}
	checked := map[string]bool{"": true, core.DefaultMachine: true}
	for _, g := range c.Grants {
		isPattern := g.Like != "" || strings.ContainsAny(g.Machine, "*{")
		if !isPattern && !checked[g.Machine] && isMissing(ctx, o, g.Machine) {
			quote.Fprintf(o.Err, "warning: there is no machine %s; the grant applies once there is one\n",
				g.Machine)
		}
		checked[g.Machine] = true
	}
	return nil
}

// isMissing reports whether the cluster is known to have no machine of a name.
func isMissing(ctx context.Context, o connect.Options, name string) bool {
	c, err := o.OfCluster().OpenClient()
	if err != nil {
		return false
	}
	defer c.Close()
	list := directory.Encode(directory.Request{Verb: directory.List, Name: name})
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestDirectory, Data: list})
	var d directory.Directory
	return err == nil && json.Unmarshal(reply.Value, &d) == nil && d.Live(name) == nil
}

// warnOfClaims warns of a grant with a claim for a user who is not an issuer, and so has no end
// users yet.
func warnOfClaims(ctx context.Context, o connect.Options, c access.Change) {
	hasClaim := func(g access.Grant) bool { _, claim, _ := g.Claim(); return claim != "" }
	if c.Op == access.RevokeRole || !slices.ContainsFunc(c.Grants, hasClaim) {
		return
	}
	s, err := o.OfCluster().Open()
	if err != nil {
		return // the change has been made, and the check is only advice
	}
	defer s.Close()
	status, err := s.Status(ctx)
	isIssuer := func(i core.IssuerStatus) bool { return i.Name == c.User }
	if err == nil && !slices.ContainsFunc(status.Issuers, isIssuer) {
		quote.Fprintf(o.Err, "warning: a grant with a claim applies only to end users, and the "+
			"configuration of node %d has no [issuer.%s]\n", status.Node, c.User)
	}
}

// grants returns each role with each value of --on and of --on-machine.
func grants(c *cli.Context, roles []string) (all []access.Grant) {
	limits := func(flag string) []string {
		if values := c.StringSlice(flag); len(values) > 0 {
			return values
		}
		return []string{""}
	}
	for _, role := range roles {
		for _, on := range limits("on") {
			for _, machine := range limits(args.OnMachine) {
				g := access.Grant{Role: access.Role(role), On: on, Machine: machine, Like: c.String("like")}
				g.EveryEndUser = c.Bool(everyEndUser)
				all = append(all, g.Canonical())
			}
		}
	}
	return all
}

func listed(grants []access.Grant) string {
	names := make([]string, len(grants))
	for i, g := range grants {
		names[i] = g.String()
	}
	return cmp.Or(strings.Join(names, ", "), "-")
}
