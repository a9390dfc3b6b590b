package change

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// AdmitOptions are the options of admit.
type AdmitOptions struct {
	connect.Options
	Node core.NodeID
}

// NewAdmit returns the command with which an operator confirms that a node has never had another
// disk.
func NewAdmit(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "admit", Usage: "confirm that a node has never had another disk", ArgsUsage: "NODE",
		Description: "Confirms that the current disk of a node is its first. Use it when a cluster\n" +
			"has no leader because it lost one node before another had ever started: the nodes\n" +
			"cannot tell a new disk from a replacement. After the confirmation they count the\n" +
			"node's vote until a leader is elected and records the disk in the log. If the node did\n" +
			"have another disk, acknowledged writes may be lost.\n\n" +
			"  tidelock cluster why\n" +
			"  tidelock cluster admit 3",
		Flags: connect.Flags(),
		Action: connect.Action(env, 1, 1, func(c *cli.Context, common connect.Options) error {
			id, err := connect.ParseNode("admit", c.Args().First())
			if err != nil {
				return err
			}
			return common.Print(runAdmit(c.Context, AdmitOptions{common, id}))
		}),
	}
}

// admitOutcome is the result in JSON.
type admitOutcome struct {
	Leader string      `json:"leader"`
	Index  core.Index  `json:"index"`
	Disk   core.DiskID `json:"disk"`
	leader core.NodeID
	node   core.NodeID
}

// runAdmit sends the id of the disk to all nodes, and waits until they have elected a leader.
func runAdmit(ctx context.Context, o AdmitOptions) (admitOutcome, error) {
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return admitOutcome{}, err
	}
	admission, err := o.admission(nodes)
	if err != nil {
		return admitOutcome{}, err
	}
	c, err := o.OpenClient()
	if err != nil {
		return admitOutcome{}, err
	}
	defer c.Close()
	if err := o.send(ctx, c, nodes, admission); err != nil {
		return admitOutcome{}, err
	}
	reply, err := c.Do(ctx, client.Request{Kind: core.RequestProbe}) // waits for a leader
	if err != nil {
		err = fmt.Errorf("the node is admitted with its new disk, but the cluster has no leader yet "+
			"(see tidelock cluster why): %w", err)
		return admitOutcome{}, exit.Mark(err, exit.ErrUnhealthy)
	}
	leader := reply.Leader
	return admitOutcome{exit.Node(leader), reply.Index, admission.Disk, leader, o.Node}, nil
}

// Text implements connect.Result.
func (r admitOutcome) Text(w io.Writer) error {
	_, err := quote.Fprintf(w, "OK leader=%d index=%d\nnode %d is recorded with disk %v\n", r.leader,
		r.Index, r.node, r.Disk)
	return err
}

// admission returns the node with the id of its present disk.
func (o AdmitOptions) admission(nodes []diagnose.Node) (core.Admission, error) {
	i := slices.IndexFunc(nodes, func(n diagnose.Node) bool {
		return n.Status != nil && n.ID == o.Node
	})
	switch {
	case i < 0:
		return core.Admission{}, fmt.Errorf("%w: node %d did not report its status; check that it "+
			"runs and is in --endpoints", client.ErrUnavailable, o.Node)
	case nodes[i].Status.DiskID == 0:
		return core.Admission{}, &core.Failure{Code: "invalid", Message: fmt.Sprintf(
			"node %d has no disk id", o.Node)}
	}
	return core.Admission{Node: o.Node, Disk: nodes[i].Status.DiskID}, nil
}

// send sends the admission to every node that answers. It succeeds if one node accepts it;
// otherwise it returns the first error.
func (o AdmitOptions) send(
	ctx context.Context, c connect.Client, nodes []diagnose.Node, a core.Admission,
) error {
	data, err := json.Marshal(a)
	if err != nil {
		return fmt.Errorf("encode admission: %w", err)
	}
	var refused error
	taken := false
	for _, n := range nodes {
		if n.Status == nil {
			continue
		}
		_, err := c.Do(ctx, client.Request{Kind: core.RequestAdmit, Data: data, Target: n.Endpoint})
		taken = taken || err == nil
		if err != nil {
			refused = cmp.Or(refused, err)
		}
	}
	if taken {
		return nil
	}
	return refused
}
