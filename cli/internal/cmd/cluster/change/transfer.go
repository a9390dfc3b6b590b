package change

import (
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// TransferOptions are the options of transfer.
type TransferOptions struct {
	connect.Options
	To   core.NodeID // zero: the voter with the most entries
	Plan bool
}

// NewTransfer returns the command that transfers leadership to a node.
func NewTransfer(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "transfer", Usage: "transfer leadership", ArgsUsage: "[NODE]",
		Description: "Transfers leadership to a voter; by default, to the one with the most\n" +
			"entries. Writes are delayed for a moment. If the node does not take over within an\n" +
			"election timeout, the leader does not change.\n\n" +
			"With --on-machine, the node becomes the desired leader of that machine, and takes over\n" +
			"whenever it can.\n\n" +
			"  tidelock cluster transfer 2 --plan\n" +
			"  tidelock cluster transfer 2\n" +
			"  tidelock cluster transfer 2 --on-machine shop\n" +
			"  tidelock cluster transfer",
		// Scripts that set RAFT_ON_MACHINE for other commands expect this one to ignore it.
		Flags: append(connect.Flags(), connect.PlanFlag(), &cli.StringFlag{
			Name: args.OnMachine, Usage: "`NAME` of the machine",
		}),
		Action: connect.Action(env, 0, 1, func(c *cli.Context, common connect.Options) error {
			o := TransferOptions{Options: common, Plan: c.Bool("plan")}
			machine, err := connect.ParseMachine(c)
			if err != nil {
				return err
			}
			if machine != "" {
				o.Options = o.OfMachine(machine)
			}
			if c.NArg() == 1 {
				to, err := connect.ParseNode(c.Command.Name, c.Args().First())
				if err == nil {
					err = o.CheckNodeNames(c.Context, c.Args().Slice())
				}
				if err != nil {
					return err
				}
				o.To = to
			}
			if o.Plan {
				return o.Print(o.plan(c.Context))
			}
			return o.Print(runTransfer(c.Context, o))
		}),
	}
}

// transferOutcome is the result in JSON.
type transferOutcome struct {
	Leader string     `json:"leader"`
	Index  core.Index `json:"index"`
	leader core.NodeID
}

func runTransfer(ctx context.Context, o TransferOptions) (transferOutcome, error) {
	s, err := o.Open()
	if err != nil {
		return transferOutcome{}, err
	}
	defer s.Close()
	leader, reply, err := s.Transfer(ctx, o.To)
	return transferOutcome{exit.Node(leader), reply.Index, leader}, err
}

// Text implements connect.Result.
func (r transferOutcome) Text(w io.Writer) error {
	_, err := fmt.Fprintf(w, "OK leader=%d index=%d\n", r.leader, r.Index)
	return err
}

// transferPlan is the result of --plan.
type transferPlan diagnose.TransferPlan

// plan returns the plan of the transfer.
func (o TransferOptions) plan(ctx context.Context) (transferPlan, error) {
	s, err := o.Open()
	if err != nil {
		return transferPlan{}, err
	}
	defer s.Close()
	g, node, err := s.Group(ctx)
	if err == nil && o.OnMachine != "" && g.Role != "leader" {
		g, node, err = o.findLeader(ctx)
	}
	return transferPlan(diagnose.PlanTransfer(g, node, o.To)), err
}

// findLeader returns the status of the leader of a machine, which need not be among the endpoints,
// or zero values.
func (o TransferOptions) findLeader(
	ctx context.Context,
) (g core.GroupStatus, node core.NodeID, err error) {
	err = o.WithDirectory(func(c *client.Client) error {
		census, err := c.Survey(ctx)
		if err != nil {
			return err
		}
		machine := census.Directory.Find(o.OnMachine, directory.Ready)
		for _, n := range census.Nodes {
			for _, r := range n.Replicas {
				if machine != nil && r.Group == machine.ID && r.Role == "leader" && r.Term > g.Term {
					g, node = r.GroupStatus, n.Node
				}
			}
		}
		return nil
	})
	return g, node, err
}

// Text implements connect.Result.
func (p transferPlan) Text(w io.Writer) error {
	text := "nothing was changed; the plan is:\n"
	if p.Refused != "" {
		text += "refused: " + quote.Terminal(p.Refused) + "\n"
	} else {
		text += fmt.Sprintf("leader  %d, then %d\n"+
			"wait    until node %d has %d more entries; new writes are delayed\n"+
			"limit   an election timeout; after it node %d remains the leader\n",
			p.From, p.To, p.To, p.Missing, p.From)
	}
	_, err := io.WriteString(w, text)
	return err
}
