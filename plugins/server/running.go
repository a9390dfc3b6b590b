package server

import (
	"context"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/background"
)

// joinPoll is the time between two looks at whether a joining node has the state.
const joinPoll = time.Second

// logRunning logs that the node is running, after a warning if its port is open to anyone. A node
// that joins warns later, once it has the cluster's policy, unless stop is called before.
func logRunning(c *Config, service core.Service, api *clients.Server) (stop func()) {
	stop = func() {}
	switch {
	case c.Insecure || service.Status().Access:
	case c.Join:
		stop = background.Go(func(ctx context.Context) { warnOnceJoined(ctx, service, api) })
	default:
		api.WarnIfExposed()
	}
	c.Log.Info("node is running", "cluster", c.Cluster, "peers", c.peersAt(), "clients", api.Addr(),
		"data", c.Dir, "seed", c.Seed, "version", c.Version)
	return stop
}

// warnOnceJoined waits until the node is up to date, and warns if there is no access control.
func warnOnceJoined(ctx context.Context, service core.Service, api *clients.Server) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-time.After(joinPoll):
		}
		g, _ := service.Status().Group(core.DefaultGroup)
		if g.AppliedIndex == 0 || g.Leader == 0 || g.Unready != "" {
			continue
		}
		if !service.Status().Access { // read after the index, so the policy is at least as new
			api.WarnIfExposed()
		}
		return
	}
}
