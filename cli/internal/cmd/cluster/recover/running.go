package recover

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// search tries to reach the nodes of the cluster that a plan replaces, at the endpoints and at
// their addresses in the log. It returns what it has seen of the lost nodes. It returns an error if
// a node runs, and with --confirm also if a lost one is not in --destroyed.
func (o Options) search(ctx context.Context, plan *datadir.Recovery) ([]probed, error) {
	own := client.Origin{Cluster: plan.Origin, History: plan.Former}
	signs, err := probeAll(ctx, o.Options, own, plan.Members)
	if err != nil {
		return nil, err
	}
	others, err := o.askEndpoints(ctx, own)
	if err != nil {
		return nil, err
	}
	running := slices.DeleteFunc(slices.Concat(signs, others), func(s probed) bool {
		return s.State != stateRunning || o.mayBeRecovered(s, plan)
	})
	if len(running) > 0 {
		return nil, cmp.Or(errLeader(running), errRuns(running[0], plan))
	}
	stays := func(s probed) bool { return !slices.Contains(plan.Lost, s.Node) }
	signs = slices.DeleteFunc(signs, stays)
	for _, s := range signs {
		switch {
		case plan.IsResumed, slices.Contains(o.Destroyed, s.Node):
		case s.State == stateOccupied:
			return nil, &core.Failure{Code: "not_lost", Message: fmt.Sprintf("%s, at the address of node "+
				"%[2]d, so the node may still run. If that is another program, and the disk of node %[2]d "+
				"is destroyed, use --destroyed %[3]s", s.Seen, s.Node, list(plan.Lost))}
		case o.Confirm != "":
			return nil, exit.Usagef("node %d is not reachable from here (%s), but may still run: give its "+
				"directory or its description; if it will never run again, use --destroyed %s", s.Node,
				s.Seen, list(plan.Lost))
		}
	}
	return signs, nil
}

// mayBeRecovered reports whether a node that runs may belong to the new cluster, because another
// host has carried out the same plan.
func (o Options) mayBeRecovered(s probed, plan *datadir.Recovery) bool {
	isElsewhere := slices.ContainsFunc(plan.Nodes, func(n datadir.RecoveredNode) bool {
		return n.Node == s.Node && n.Dir == ""
	})
	if s.History == 0 { // it has not told this client
		return isElsewhere && o.Confirm != ""
	}
	return s.History == plan.Next
}

// checkNoLeader returns an error if an endpoint knows a leader of the cluster of the directories.
func (o Options) checkNoLeader(ctx context.Context) error {
	for _, path := range o.Paths {
		if cluster, history, err := datadir.OriginOf(path); err == nil { // else it is a description
			running, err := o.askEndpoints(ctx, client.Origin{Cluster: cluster, History: history})
			return cmp.Or(err, errLeader(running))
		}
	}
	return nil
}

// askEndpoints returns the nodes of a cluster that answer at the endpoints, including those that
// its log does not have yet. It leaves out those of an unrelated cluster with the same name.
func (o Options) askEndpoints(ctx context.Context, own client.Origin) (running []probed, _ error) {
	nodes, err := o.AskAll(ctx)
	for _, n := range nodes {
		if n.Status == nil || n.Status.Cluster != own.Cluster || waits(n) {
			continue
		}
		if !isUnrelated(n, own.History) {
			running = append(running, answering(n))
		}
	}
	return running, err
}

// waits reports whether a node has no log, and waits for a leader. It is no survivor, and cannot
// continue the old cluster either.
func waits(n diagnose.Node) bool {
	return n.Status.Discovery != nil && n.Status.Discovery.State == core.DiscoveryWaiting
}

// errLeader returns an error if one of some nodes knows a leader.
func errLeader(running []probed) error {
	for _, s := range running {
		if s.Group.Leader != 0 {
			return &core.Failure{Code: "leader_known", Message: fmt.Sprintf("node %d %s and knows a "+
				"leader, node %d: recovery is not necessary. To replace the cluster, stop all its nodes; "+
				"to make another one beside it, use --copy NAME", s.Node, s.Seen, s.Group.Leader)}
		}
	}
	return nil
}

// errRuns returns the error for a node that runs.
func errRuns(s probed, plan *datadir.Recovery) error {
	next := "stop it, and give its directory too if it has the data of this cluster"
	isIt := func(n datadir.RecoveredNode) bool { return n.Node == s.Node }
	if slices.ContainsFunc(plan.Nodes, isIt) {
		next = "stop all nodes of the cluster"
	}
	return &core.Failure{Code: "not_lost", Message: fmt.Sprintf("node %d %s: %s. To make another "+
		"cluster beside it, use --copy NAME", s.Node, s.Seen, next)}
}
