package change

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// ResyncOptions are the options of resync.
type ResyncOptions struct {
	connect.Options
	Node core.NodeID
	Plan bool
}

// NewResync returns the command that replaces the state of a node with that of the leader.
func NewResync(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "resync", Usage: "replace a node's state with the leader's", ArgsUsage: "NODE",
		Description: "Makes a node discard the state of its machine and fetch a snapshot from the\n" +
			"leader. This ends the quarantine of a node whose state has diverged, and is harmless\n" +
			"for other nodes. Log and votes do not change. The command waits until the new state\n" +
			"has been compared with that of the other nodes. If it is interrupted, the node\n" +
			"continues.\n\n" +
			"  tidelock cluster resync 3 --plan\n" +
			"  tidelock cluster resync 3\n" +
			"  tidelock cluster resync 3 --timeout 1m",
		Flags: append(connect.MachineFlags(), connect.PlanFlag()),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			id, err := connect.ParseNode("resync", c.Args().First())
			if err != nil {
				return err
			}
			o := ResyncOptions{common, id, c.Bool("plan")}
			if o.Plan {
				return o.Print(o.plan(c.Context))
			}
			if err := o.Insist(c, o.Node); err != nil {
				return err
			}
			return o.Print(runResync(c.Context, o))
		}),
	}
}

// resyncOutcome is the result in JSON.
type resyncOutcome struct {
	Node  string     `json:"node"`
	Index core.Index `json:"index"` // the index at which its state was verified
}

// runResync makes the node fetch a snapshot, and waits until its new state is verified.
func runResync(ctx context.Context, o ResyncOptions) (resyncOutcome, error) {
	s, err := o.Open()
	if err != nil {
		return resyncOutcome{}, err
	}
	defer s.Close()
	reply, err := s.Resync(ctx)
	return resyncOutcome{exit.Node(reply.Node), reply.Index}, err
}

// Text implements connect.Result.
func (r resyncOutcome) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK node=%s index=%d\n", strings.TrimPrefix(r.Node, "node"), r.Index)
	return err
}

// resyncPlan is the result of --plan.
type resyncPlan diagnose.ResyncPlan

// plan returns the plan of the resync, from the status of all nodes.
func (o ResyncOptions) plan(ctx context.Context) (resyncPlan, error) {
	nodes, err := o.AskAll(ctx)
	if err == nil {
		err = diagnose.Reachable(nodes)
	}
	for _, n := range nodes {
		if g := n.Group(); g != nil && n.ID == o.Node && g.Replica != 0 {
			refused := fmt.Sprintf("node %d has no replica of machine %s", o.Node, o.OnMachine)
			return resyncPlan{Plan: true, Node: o.Node, Refused: refused}, nil
		}
	}
	nodes = slices.DeleteFunc(nodes, func(n diagnose.Node) bool {
		return n.Group() != nil && n.Group().Replica != 0
	})
	return resyncPlan(diagnose.NewView(nodes).PlanResync(o.Node)), err
}

// Text implements connect.Result.
func (p resyncPlan) Text(w io.Writer) error {
	text := "nothing was changed; the plan is:\n"
	if p.Refused != "" {
		text += "refused: " + quote.Terminal(p.Refused) + "\n"
	} else {
		text += fmt.Sprintf("discard  the state of node %d at index %d; its log and its vote are kept\n"+
			"fetch    a snapshot of node %d at index %d or newer\n"+
			"apply    %d entries after it, and those that are added meanwhile\n"+
			"serve    %d other nodes answer queries meanwhile\n",
			p.Node, p.Discards, p.From, p.Snapshot, p.Replay, p.Queries)
	}
	_, err := io.WriteString(w, text)
	return err
}
