package change

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// checkCutOff refuses a forced removal that takes the majority of a machine, if a removed node
// answers this client. The leader cannot tell a node that is cut off from one that is down. Such a
// node does not learn of its removal, and may go on acknowledging writes.
func checkCutOff(ctx context.Context, o Options) error {
	if !o.Change.Force || o.Change.Steps[0].Op != core.ChangeRemove {
		return nil
	}
	var d *directory.Directory
	err := o.WithDirectory(func(c *client.Client) (err error) {
		d, err = c.Machines(ctx)
		return err
	})
	switch {
	case core.IsDenied(err):
		return connect.Summarize(err, "a forced removal must check the machines of the cluster; run it "+
			"as a user who also has the permission cluster:status")
	case err != nil || len(d.Groups) == 0:
		return err
	}
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	v := diagnose.NewView(nodes)
	g, id := d.Endangered(o.Change, func(n directory.Node) bool { return n.Down && v.Runs(n.ID) })
	if g == nil {
		return nil
	}
	return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("node %d is cut off but runs, and "+
		"machine %s would lose its majority: repair the network, or stop the node", id, g.Name)}
}

// warnOfMachines names the machines that have no majority among some members.
func warnOfMachines(ctx context.Context, o Options, members []core.MemberStatus) {
	_ = o.WithDirectory(func(c *client.Client) error { // cluster why reports them as well
		d, err := c.Machines(ctx)
		if err != nil {
			return err
		}
		for _, g := range d.Groups {
			kept := among(members, g.Replicas)
			isShrinking := len(g.From) > len(g.Replicas) // its voters are still those of From
			if g.State != directory.Ready || 2*len(kept) > len(g.Replicas) ||
				isShrinking && 2*len(among(members, g.From)) > len(g.From) {
				continue
			}
			remedy := "run tidelock cluster recover --on-machine " + g.Name + " --plan"
			if len(kept) == 0 {
				remedy = "keep the data directories of its nodes, which have the only copies, and see " +
					"tidelock cluster why; if they are lost, drop it, and restore a backup"
			}
			quote.Fprintf(o.Err, "warning: this leaves machine %s with %d of %d replicas, so it cannot "+
				"commit; %s\n", g.Name, len(kept), len(g.Replicas), remedy)
		}
		return nil
	})
}

// among returns the members that have one of some ids.
func among(members []core.MemberStatus, ids []core.NodeID) []core.MemberStatus {
	return slices.DeleteFunc(slices.Clone(members), func(m core.MemberStatus) bool {
		return !slices.Contains(ids, m.ID)
	})
}
