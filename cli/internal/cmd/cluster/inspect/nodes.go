package inspect

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// NewNodeStatus returns tidelock status, which prints what each node reports of itself. For the
// health of the cluster, see NewStatus.
func NewNodeStatus(env connect.Env) *cli.Command {
	c := connect.Bare(env, "status", "print the role, term and progress of each node",
		"Prints a row for each member and each other endpoint. LAG is the number of committed\n"+
			"entries that the node has not applied yet, by the highest commit index of all. If a node is\n"+
			"quarantined, QUARANTINED is the index at which its state differed from that of the others,\n"+
			"and the collections that differed. The last line is the earliest state that machine\n"+
			"restore can replay, and says if that is less than --history. The exit code is 2 if no\n"+
			"node answers.\n\n"+
			"  tidelock status\n"+
			"  tidelock status --output json --target 2",
		runNodeStatus)
	c.Flags = connect.MachineFlags()
	return c
}

func runNodeStatus(ctx context.Context, o connect.Options) error {
	nodes, err := connect.AskMembers(ctx, o)
	if err != nil {
		return o.Report(err, 0)
	}
	if o.JSON {
		err = connect.PrintJSON(o.Out, connect.PlainNodes(ctx, o, nodes))
	} else {
		err = printTable(o.Out, nodes)
	}
	if err != nil {
		return err
	}
	return exit.Reported(diagnose.Reachable(nodes))
}
