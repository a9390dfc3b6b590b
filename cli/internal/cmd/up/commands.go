package up

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
)

func newDown(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "down", Usage: "stop the local cluster and keep its data",
		Description: "Stops the gateway and all nodes, and returns when they have exited.\n\n" +
			"  tidelock down",
		Flags: commonFlags(), Action: action(s, 0, options.down),
	}
}

func (o options) down(ctx context.Context, _ *cli.Context) error {
	isRunning, err := supervisor.IsRunning(o.dir)
	if err == nil {
		err = supervisor.Down(ctx, o.dir)
	}
	if err != nil {
		return err
	}
	text := "down: the logs and data stay"
	if !isRunning {
		text = "no cluster is running in " + o.dir
	}
	_, err = quote.Fprintf(o.Out, "%s\n", text)
	return err
}

func newStatus(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "status", Usage: "list the processes of the local cluster",
		Description: "Prints a row for each node and for the gateway. The exit code is 0 if all are\n" +
			"ready, 5 if not, and 2 if no cluster runs.\n\n" +
			"  tidelock up status",
		Flags: commonFlags(), Action: action(s, 0, options.status),
	}
}

func (o options) status(ctx context.Context, _ *cli.Context) error {
	status, err := supervisor.Do(ctx, o.dir, supervisor.Look, 0)
	if err == nil {
		err = o.printStatus(status)
	}
	if err != nil {
		return err
	}
	if problems, err := pending(status); err != nil || len(problems) > 0 {
		return exit.Reported(exit.ErrUnhealthy)
	}
	return nil
}

func (o options) printStatus(s supervisor.Status) error {
	i := slices.IndexFunc(s.Nodes, func(n supervisor.State) bool { return n.Script != "" })
	if i >= 0 {
		quote.Fprintf(o.Err, "warning: the cluster runs the script of its data, %s, not the one that it "+
			"was started with. For a new cluster, use another --dir. To replace the script, run: %s\n",
			s.Nodes[i].Script, o.pushCommand(s))
	}
	table := tabwriter.NewWriter(o.Out, 0, 0, 2, ' ', 0)
	row := func(name, peers, clients string, state supervisor.State) {
		pid := "-"
		if state.PID != 0 {
			pid = fmt.Sprint(state.PID)
		}
		cells := []string{name, state.Role, pid, peers, clients, cmp.Or(state.Problem, "ready")}
		for i := range cells {
			cells[i] = cmp.Or(quote.Terminal(cells[i]), "-")
		}
		fmt.Fprintln(table, strings.Join(cells, "\t"))
	}
	fmt.Fprintln(table, "NODE\tROLE\tPID\tPEERS\tCLIENTS\tSTATE")
	for i, n := range s.Plan.Nodes {
		row(fmt.Sprint(n.ID), n.Peers, n.Client, s.Nodes[i])
	}
	s.Gateway.Role = "gateway"
	row("", "", s.Address, s.Gateway)
	return table.Flush()
}

func newStart(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "start", ArgsUsage: "NODE", Usage: "start a stopped node of the local cluster",
		Description: "Starts a node and, if a majority of the nodes run, waits until it is ready.\n\n" +
			"  tidelock up start 2",
		Flags: commonFlags(), Action: action(s, 1, options.start),
	}
}

func (o options) start(ctx context.Context, c *cli.Context) error {
	id, err := nodeOf(c)
	if err == nil {
		_, err = supervisor.Do(ctx, o.dir, supervisor.Start, id)
	}
	if err != nil {
		return err
	}
	status, err := o.await(ctx, func(s supervisor.Status) ([]string, error) {
		own, running := s.Nodes[s.Plan.Index(id)], 0
		for _, n := range s.Nodes {
			if n.PID != 0 {
				running++
			}
		}
		switch {
		case own.PID == 0:
			return nil, endedError(fmt.Sprint("node ", id), own)
		case own.Problem == "" || 2*running <= len(s.Nodes) || isRemoved(s, id):
			return nil, nil
		}
		return []string{fmt.Sprintf("node %d runs: %s", id, own.Problem)}, nil
	})
	if err != nil {
		return err
	}
	text := "is ready"
	if problem := status.Nodes[status.Plan.Index(id)].Problem; problem != "" {
		text = "is running, but not ready: " + problem
	}
	_, err = quote.Fprintf(o.Out, "node %d %s\n", id, text)
	return err
}

func newStop(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "stop", ArgsUsage: "NODE", Usage: "stop a node of the local cluster",
		Description: "Stops a node gracefully: a leader transfers leadership first.\n\n" +
			"  tidelock up stop 2\n" +
			"  tidelock up stop 2 --kill",
		Flags: append(commonFlags(), &cli.BoolFlag{
			Name: "kill", Usage: "kill the process, to simulate a crash", DisableDefaultText: true,
		}),
		Action: action(s, 1, options.stop),
	}
}

func (o options) stop(ctx context.Context, c *cli.Context) error {
	id, err := nodeOf(c)
	if err != nil {
		return err
	}
	op := supervisor.Stop
	if c.Bool("kill") {
		op = supervisor.Kill
	}
	if _, err := supervisor.Do(ctx, o.dir, op, id); err != nil {
		return err
	}
	_, err = fmt.Fprintf(o.Out, "node %d has stopped\n", id)
	return err
}

// nodeOf returns the node that is the argument of a command.
func nodeOf(c *cli.Context) (core.NodeID, error) {
	if c.NArg() == 0 {
		return 0, exit.Usagef("%s: specify a node, as in tidelock up %[1]s 2", c.Command.Name)
	}
	return connect.ParseNode(c.Command.Name, c.Args().First())
}
