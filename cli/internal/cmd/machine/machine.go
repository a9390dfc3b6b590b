// Package machine is the group of commands for the machines of a cluster: machine create, list,
// describe, set, restore and drop. Other commands choose a machine with --on-machine; package
// cluster/change changes their placement.
package machine

import (
	"context"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// defaultWait bounds the wait for a creation or a drop.
const defaultWait = time.Minute

// New returns the group.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "machine", Usage: "create, change and drop the machines of a cluster",
		Description: "A cluster starts with one machine, named default. Each additional machine has\n" +
			"its own script, state and log, on some of the nodes. Other commands choose it with\n" +
			"--on-machine.\n\n" +
			"  tidelock machine create shop --script shop.lua\n" +
			"  tidelock call restock apple 5 --on-machine shop\n" +
			"  tidelock machine list",
		Subcommands: []*cli.Command{
			newCreate(env), newList(env), newDescribe(env),
			takingPatterns(newSet(env)), newDrop(env), newRestore(env),
		},
	}
}

func newCreate(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "create", Usage: "create a machine", ArgsUsage: "NAME",
		Description: "Places the replicas of a new machine, installs its script, and waits until it\n" +
			"accepts clients. A name consists of lower-case letters, digits, - and _, and begins\n" +
			"with a letter.\n\n" +
			"With --like, it gets the running script of another machine, and by default its size\n" +
			"limit and number of replicas, but none of its data. That command can be repeated.\n\n" +
			"  tidelock machine create tenant-7 --like tenant-template\n" +
			"  tidelock machine create shop --script shop.lua\n" +
			"  tidelock machine create locks --script kv --replicas 5 --max-size 1GiB",
		Flags: append(connect.DirectoryFlags(defaultWait), replicasFlag(), &cli.StringFlag{
			Name: "script", Usage: "Lua `FILE` of the machine, or kv or redis",
		}, &cli.StringFlag{
			Name: "like", Usage: "in place of --script, copy the script of the machine `TEMPLATE`",
		}, maxSizeFlag("none")),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, o connect.Options) error {
			m, err := parseNew(c)
			if err == nil && c.IsSet("max-size") {
				m.MaxSize, err = parseMaxSize(c)
			}
			if err == nil && c.IsSet("like") {
				return createLike(c, o, m)
			}
			var hasServices bool
			if err == nil {
				hasServices, err = readScript(c.Context, o, &m, c.String("script"))
			}
			if err != nil {
				return err
			}
			return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
				g, err := to.CreateMachine(ctx, m)
				if err != nil {
					return nil, err
				}
				if !hasServices { // spares the survey of all replicas
					return created{g.Name, g.Replicas}, nil
				}
				return createdOf(ctx, o, to, g), nil
			})
		}),
	}
}

// createLike creates a machine with the script of the template m.Like, unless it exists.
func createLike(c *cli.Context, o connect.Options, m client.NewMachine) error {
	switch {
	case c.IsSet("script"):
		return exit.Usagef("create takes --script or --like, not both")
	case c.IsSet("max-size") && m.MaxSize == 0:
		return exit.Usagef("with --like, --max-size must be positive; machine set removes a limit")
	}
	return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
		g, isCreated, err := to.ProvisionMachine(ctx, m)
		if err != nil {
			return nil, err
		}
		return provisioned{g.Name, g.Replicas, isCreated}, nil
	})
}

// provisioned is the result of create --like in JSON.
type provisioned struct {
	Machine  string        `json:"machine"`
	Replicas []core.NodeID `json:"replicas"`
	Created  bool          `json:"created"` // false: it existed
}

// Text implements connect.Result.
func (r provisioned) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK machine=%s replicas=%s created=%t\n", r.Machine, joined(r.Replicas),
		r.Created)
	return err
}

func replicasFlag() cli.Flag {
	return &cli.IntFlag{
		Name: "replicas", DefaultText: "3, or 1 with fewer nodes", Usage: "odd `NUMBER` of replicas",
	}
}

// parseNew reads the name, the template and the number of replicas of a new machine.
func parseNew(c *cli.Context) (client.NewMachine, error) {
	m := client.NewMachine{Name: c.Args().First(), Replicas: c.Int("replicas")}
	if err := directory.CheckName(m.Name); err != nil {
		return m, exit.Usagef("%s: %w", c.Command.Name, err)
	}
	if m.Like = c.String("like"); c.IsSet("like") && m.Like != core.DefaultMachine {
		if err := directory.CheckName(m.Like); err != nil {
			return m, exit.Usagef("--like: %w", err)
		}
	}
	if m.Like == m.Name {
		return m, exit.Usagef("--like must name another machine than %s", m.Name)
	}
	return m, checkReplicas(c)
}

func checkReplicas(c *cli.Context) error {
	if n := c.Int("replicas"); c.IsSet("replicas") && (n%2 != 1 || n > directory.MaxReplicas) {
		return exit.Usagef("--replicas must be odd and from 1 to %d, got %d", directory.MaxReplicas, n)
	}
	return nil
}

// readScript reads the script of a new machine, and checks that it loads.
func readScript(
	ctx context.Context, o connect.Options, m *client.NewMachine, path string,
) (hasServices bool, _ error) {
	if path == "" {
		return false, exit.Usagef("create needs --script: a Lua file, kv or redis; or --like")
	}
	src, err := scriptfile.Read(io.Discard, path)
	if err != nil {
		return false, err
	}
	language := o.ScriptLanguage(ctx)
	if err := scriptfile.Vet(src, language); err != nil {
		return false, err
	}
	loaded, err := scripting.New(src, scripting.Config{Readers: 1, Language: language})
	if err != nil {
		return false, exit.Mark(err, exit.ErrRefused)
	}
	scriptfile.Warn(o.Err, src, language)
	m.Script, m.File = src.Text, src.Name
	outbox, _ := loaded.Outbox()
	return len(outbox.Services) > 0, loaded.Close()
}

// created is the result of create and restore in JSON.
type created struct {
	Machine  string        `json:"machine"`
	Replicas []core.NodeID `json:"replicas"`
}

// createdOf returns the result for a new machine, and warns if its nodes lack its services.
func createdOf(
	ctx context.Context, o connect.Options, c *client.Client, g *directory.Group,
) created {
	return createdAll(ctx, o, c, []*directory.Group{g})[0]
}

// createdAll is createdOf for several machines, with one survey of the replicas.
func createdAll(
	ctx context.Context, o connect.Options, c *client.Client, groups []*directory.Group,
) []created {
	var placed []directory.Move
	all := []created{}
	for _, g := range groups {
		for _, id := range g.Replicas {
			placed = append(placed, directory.Move{Group: g.ID, To: id})
		}
		all = append(all, created{g.Name, g.Replicas})
	}
	o.WarnOfServices(ctx, c, placed)
	return all
}

// Text implements connect.Result.
func (r created) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK machine=%s replicas=%s\n", r.Machine, joined(r.Replicas))
	return err
}

func newDrop(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "drop", Usage: "delete a machine with its data", ArgsUsage: "NAME",
		Description: "Deletes a machine on all nodes. This cannot be undone; its backups are kept.\n" +
			"The command waits until a majority of the replicas is deleted. Nodes that are down delete\n" +
			"theirs when they return. It refuses a machine that a restored cluster still lacks;\n" +
			"--unrestored gives up such a machine.\n\n" +
			"  tidelock machine drop shop --confirm shop",
		Flags: append(connect.DirectoryFlags(defaultWait), &cli.StringFlag{
			Name:  "confirm",
			Usage: "repeat the `NAME` of the machine to confirm; required",
		}, &cli.BoolFlag{
			Name: "unrestored", DisableDefaultText: true,
			Usage: "stop waiting for the restore of the machine, and free its name",
		}, &cli.BoolFlag{
			Name: "force", DisableDefaultText: true,
			Usage: "drop it although grants name it; they then open the next machine of that name",
		}),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, o connect.Options) error {
			name := c.Args().First()
			if name == core.DefaultMachine {
				return exit.Usagef("the machine %s cannot be dropped", name)
			}
			if err := directory.CheckName(name); err != nil {
				return exit.Usagef("drop: %w", err)
			}
			if c.String("confirm") != name {
				return exit.Usagef("drop deletes all data of machine %s; add --confirm %[1]s", name)
			}
			return o.Administer(c, func(ctx context.Context, to *client.Client) (connect.Result, error) {
				if !c.Bool("force") {
					if err := checkGrants(ctx, o, name); err != nil {
						return nil, err
					}
				}
				var err error
				began := time.Now()
				if c.Bool("unrestored") {
					err = to.GiveUpMachine(ctx, name)
				} else {
					err = drop(ctx, o.Err, to, name)
				}
				if err != nil {
					return nil, err
				}
				reportBackups(ctx, o.Err, to, name, began)
				return dropped{name}, nil
			})
		}),
	}
}

// checkGrants refuses to free a name that a grant has, because the grant would open the next
// machine of that name. It passes whoever may not list the users, such as a backend that drops the
// machines that it has created.
func checkGrants(ctx context.Context, o connect.Options, name string) error {
	var users []access.Summary
	_, err := o.Access(ctx, access.Request{Users: true}, &users)
	if err != nil && !core.IsDenied(err) {
		return err
	}
	var held []string
	for _, u := range users {
		for _, g := range u.Grants {
			if g.Machine == name {
				held = append(held, fmt.Sprintf("%v of %s", g, u.Name))
			}
		}
	}
	if held == nil {
		return nil
	}
	return &core.Failure{Code: "unsafe", Message: fmt.Sprintf("a later machine %s would be open to "+
		"the roles of this one: %s; end them with tidelock role revoke, or add --force to keep them",
		name, fleet.Some(held))}
}

// dropped is the result of drop in JSON.
type dropped struct {
	Dropped string `json:"dropped"`
}

// Text implements connect.Result.
func (r dropped) Text(w io.Writer) error {
	_, err := fmt.Fprintf(w, "OK dropped=%s\n", r.Dropped)
	return err
}

// joined formats nodes as 1,2,3.
func joined(nodes []core.NodeID) string { return strings.Join(quote.Each(nodes), ",") }
