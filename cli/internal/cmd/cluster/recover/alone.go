package recover

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// checkEndpoints returns an error if an endpoint knows a leader of this cluster, or is a lost node.
func checkEndpoints(ctx context.Context, o Options) error {
	cluster, _, err := datadir.OriginOf(o.Dirs[0])
	if err != nil {
		return err
	}
	nodes, err := o.AskAll(ctx)
	if err != nil {
		return err
	}
	for _, n := range nodes {
		if n.Status == nil || n.Status.Cluster != cluster || waits(n) {
			continue
		}
		for _, g := range n.Status.Groups {
			if g.Leader != 0 {
				return &core.Failure{Code: "leader_known", Message: fmt.Sprintf("%s: node %d knows a "+
					"leader, node %d: recovery is not necessary", n.Endpoint, n.ID, g.Leader)}
			}
		}
		if !slices.Contains(o.Survivors, n.ID) {
			return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("%s: node %d answers, but is not "+
				"in --survivors: stop it, and add it to --survivors if it has the data of this cluster",
				n.Endpoint, n.ID)}
		}
	}
	return nil
}

// waits reports whether a node has no log, and waits for a leader. It is no survivor, and cannot
// continue the old cluster either.
func waits(n diagnose.Node) bool {
	return n.Status.Discovery != nil && n.Status.Discovery.State == core.DiscoveryWaiting
}

// search tries to reach the other members at their addresses in the log. It returns an error if a
// lost node runs, and with --confirm also if one does not answer and is not in --destroyed.
func (o Options) search(
	ctx context.Context, lost, elsewhere []core.Member,
) ([]probed, error) {
	cluster, history, err := datadir.OriginOf(o.Dirs[0])
	if err != nil {
		return nil, err
	}
	signs, err := probeAll(ctx, o.Options, client.Origin{Cluster: cluster, History: history},
		slices.Concat(lost, elsewhere))
	if err != nil {
		return nil, err
	}
	for _, s := range signs {
		if s.Group.Leader != 0 {
			return nil, &core.Failure{Code: "leader_known", Message: fmt.Sprintf("node %d %s and knows a "+
				"leader, node %d: recovery is not necessary", s.Node, s.Seen, s.Group.Leader)}
		}
	}
	signs = signs[:len(lost)]
	for _, s := range signs {
		destroyed := slices.Contains(o.Destroyed, s.Node)
		if s.State == stateRunning || s.State == stateOccupied && !destroyed {
			return nil, &core.Failure{Code: "not_lost", Message: running(s)}
		}
		if o.Confirm != "" && !destroyed {
			return nil, exit.Usagef("node %d is not reachable from here (%s), but may still run: if its "+
				"disk is destroyed, add it to --destroyed; all lost nodes are %s", s.Node, s.Seen,
				list(ids(lost)))
		}
	}
	return signs, nil
}

// running explains why a node does not count as lost.
func running(s probed) string {
	if s.State == stateOccupied {
		return fmt.Sprintf("%s, at the address of node %[2]d, so the node may still run. If that is "+
			"another program, and the disk of node %[2]d is destroyed, use --destroyed %[2]d", s.Seen,
			s.Node)
	}
	return fmt.Sprintf("node %d %s, but is not in --survivors: start the other nodes, or stop this "+
		"one permanently", s.Node, s.Seen)
}

func ids(members []core.Member) (list []core.NodeID) {
	for _, m := range members {
		list = append(list, m.ID)
	}
	return list
}
