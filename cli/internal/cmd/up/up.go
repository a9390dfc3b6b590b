package up

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/config/tlsflags"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

const (
	defaultDir   = "cluster"
	defaultNodes = 5
	defaultWait  = time.Minute
)

// options are what all commands of this package have.
type options struct {
	program.Streams
	dir string // absolute
}

// New returns the commands up and down. up runs a cluster and a gateway on this host, each node in
// a process of its own. Its subcommand down is the same as the command, and is not listed.
func New(s program.Streams) (up, down *cli.Command) {
	alias := newDown(s)
	alias.Hidden = true
	return &cli.Command{
		Name: "up", Usage: "start a local cluster and a gateway in the background",
		Description: "Starts a process for each node and a gateway, and returns when all are ready.\n" +
			"Node flags are passed to all nodes. Without flags, it reuses those of the last start.\n" +
			"If the cluster is already running, it starts the nodes that have stopped.\n\n" +
			"  tidelock up\n" +
			"  tidelock up --nodes 3 --script bank.lua\n" +
			"  tidelock up --config config.ini\n" +
			"  tidelock up stop 2 --kill\n" +
			"  tidelock down",
		Flags:  slices.Concat(commonFlags(), clusterFlags()),
		Action: action(s, 0, options.up),
		Subcommands: []*cli.Command{
			alias, newStatus(s), newLogs(s), newStart(s), newStop(s),
		},
	}, newDown(s)
}

func dirFlag() cli.Flag {
	return &cli.StringFlag{
		Name: "dir", Value: defaultDir, Usage: "`DIRECTORY` of the logs and data of the local cluster",
	}
}

func commonFlags() []cli.Flag {
	return []cli.Flag{dirFlag(), &cli.DurationFlag{
		Name: "wait", Value: defaultWait, Usage: "maximum `TIME` to wait for the processes",
	}}
}

// ofOneNode are the flags of a node that cannot be the same for all, and those of discovery.
var ofOneNode = []string{
	"id", "peers", "join", "data", "listen", "advertise", "api-listen", "peer-apis", "zone",
	"discover", "discover-listen", "learner", "replace-after",
}

// nodeFlags returns the flags that are passed on to all nodes.
func nodeFlags() []cli.Flag {
	return slices.DeleteFunc(node.Flags(), func(f cli.Flag) bool {
		return slices.Contains(ofOneNode, f.Names()[0])
	})
}

// clusterFlags returns the flags that describe a cluster.
func clusterFlags() []cli.Flag {
	return slices.Concat([]cli.Flag{
		&cli.IntFlag{
			Name: "nodes", DefaultText: "unchanged, or 5", Usage: "`NUMBER` of nodes",
		},
		&cli.StringFlag{
			Name: "gateway", DefaultText: defaultGateway, Usage: "`ADDRESS` that the gateway listens on",
		},
		&cli.IntFlag{
			Name: "api-port", Value: defaults.APIPort, Usage: "node N listens for clients on `PORT` plus N",
		},
	}, tlsflags.Client(), nodeFlags())
}

// action returns the action of a command that has at most so many arguments. It runs within --wait,
// if the command has that flag.
func action(
	s program.Streams, most int, run func(options, context.Context, *cli.Context) error,
) cli.ActionFunc {
	return func(c *cli.Context) error {
		if c.NArg() > most {
			return exit.Usagef("%s: unexpected argument %q", c.Command.Name, c.Args().Get(most))
		}
		dir, err := filepath.Abs(c.String("dir"))
		if err != nil {
			return err
		}
		ctx := c.Context
		if slices.Contains(namesOf(c.Command.Flags), "wait") {
			if c.Duration("wait") <= 0 {
				return exit.Usagef("--wait must be positive, got %v", c.Duration("wait"))
			}
			var cancel context.CancelFunc
			ctx, cancel = context.WithTimeout(ctx, c.Duration("wait"))
			defer cancel()
		}
		return run(options{s, dir}, ctx, c)
	}
}

func (o options) up(ctx context.Context, c *cli.Context) error {
	status, err := supervisor.Do(ctx, o.dir, supervisor.Look, 0)
	switch {
	case errors.Is(err, supervisor.ErrNotRunning):
		status, err = o.launch(ctx, c)
	case err == nil:
		status, err = o.complete(ctx, c, status)
	}
	if err != nil {
		return err
	}
	if err := o.printStatus(status); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.Out, "\n%sup: the gateway is at %s, and the page at /ui there\n",
		routesLine(status.Plan), status.Address)
	return err
}

// launch starts a cluster. If that does not become ready, it leaves nothing running.
func (o options) launch(ctx context.Context, c *cli.Context) (status supervisor.Status, err error) {
	p, err := o.plan(c)
	if err == nil {
		err = p.checkPorts()
	}
	if err == nil {
		err = p.chooseRoutes()
	}
	if err == nil {
		err = os.MkdirAll(o.dir, 0o700)
	}
	if _, absent := os.Stat(o.settingsPath()); err == nil && absent != nil {
		err = supervisor.Save(o.settingsPath(), p.settings) // the data will fit these flags only
	}
	if err != nil {
		return status, err
	}
	for _, change := range p.changes {
		fmt.Fprintln(o.Err, "warning:", program.Data(o.Err, change))
	}
	ended, err := supervisor.Launch(p.Plan)
	if err != nil {
		return status, err
	}
	for err = supervisor.ErrNotRunning; errors.Is(err, supervisor.ErrNotRunning); {
		select {
		case last := <-ended:
			return status, endedError("the gateway", last)
		case <-time.After(supervisor.Pause): // until the process has the lock, or has ended
			status, err = o.await(ctx, settling)
		}
	}
	if err == nil {
		err = supervisor.Save(o.settingsPath(), p.settings)
	}
	if err == nil {
		return status, nil
	}
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), defaultWait)
	defer cancel()
	if stuck := supervisor.Down(ctx, o.dir); stuck != nil {
		return status, errors.Join(err, stuck)
	}
	if last := <-ended; last.Code != exit.OK {
		err = endedError("the gateway", last)
	}
	return status, fmt.Errorf("%w\nnothing runs; the logs are in %s", err, o.dir)
}

// complete starts the nodes that a running cluster lacks.
func (o options) complete(
	ctx context.Context, c *cli.Context, status supervisor.Status,
) (supervisor.Status, error) {
	if len(said(c, clusterFlags())) > 0 {
		p, err := o.plan(c)
		if err != nil {
			return status, err
		}
		p.keepRoutes(status.Plan)
		if !reflect.DeepEqual(p.Plan, status.Plan) {
			return status, exit.Usagef("the cluster in %s runs with other flags; stop it first with "+
				"tidelock down", o.dir)
		}
		if program.Said(c, "script") {
			quote.Fprintf(o.Err, "warning: the cluster is already running, and keeps its script. If you "+
				"have changed the file, run: %s\n", o.pushCommand(status))
		}
	}
	for _, n := range status.Plan.Nodes {
		if _, err := supervisor.Do(ctx, o.dir, supervisor.Start, n.ID); err != nil {
			return status, err
		}
	}
	return o.await(ctx, settling)
}
