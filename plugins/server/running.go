package server

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
)

// joinPoll is the time between two looks at whether a joining node has the state.
const joinPoll = time.Second

// isJoining reports whether the node joins a cluster, and has no entry of its log yet. The caller
// has not started the node.
func (p *parts) isJoining() bool {
	state, _ := p.store.State(core.DefaultGroup) // an error: the node has no log, or will not start
	return p.config.Join && state.Last.Index == 0
}

// logRunning logs that the node is running, after a warning if its port is open to anyone. A node
// that joins warns later, once it has the cluster's policy, unless stop is called before.
func logRunning(c *Config, service core.Service, api *clients.Server, joins bool) (stop func()) {
	stop = func() {}
	switch {
	case c.Insecure || service.Status().Access:
	case joins:
		stop = background.Go(func(ctx context.Context) {
			if joinsOpenCluster(ctx, service.Status) {
				api.WarnIfExposed()
			}
		})
	default:
		api.WarnIfExposed()
	}
	c.Log.Info("node is running", "cluster", c.Cluster, "peers", c.peersAt(), "clients", api.Addr(),
		"data", c.Dir, "seed", c.Seed, "version", c.Version)
	return stop
}

// joinsOpenCluster waits until the node is up to date, and reports whether access control is off.
// It returns false if ctx ends before.
func joinsOpenCluster(ctx context.Context, status func() core.NodeStatus) bool {
	for sleep.For(ctx, joinPoll) == nil {
		if g, _ := status().Group(core.DefaultGroup); isUpToDate(g) {
			return !status().Access // read again, so the policy is at least as new as the group
		}
	}
	return false
}

func isUpToDate(g core.GroupStatus) bool {
	return g.AppliedIndex > 0 && g.Leader != 0 && g.Unready == ""
}
