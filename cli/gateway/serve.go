package gateway

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/transport/api"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// membersPause is the time between two looks at the members.
const membersPause = time.Second

// service is a gateway whose requests are measured.
type service struct {
	core.Service
	api.RemoteDescriber
}

// run serves until ctx ends.
func run(ctx context.Context, o Options) (err error) {
	for err == nil && ctx.Err() == nil {
		o.members, err = serve(ctx, o)
	}
	return err
}

// serve serves one history of the cluster, and returns the addresses of its last members.
func serve(ctx context.Context, o Options) (members []string, err error) {
	config, ids := o.security.clientConfig(), map[string]core.NodeID{}
	for _, n := range o.Nodes {
		ids[n.Address] = n.ID
		config.Endpoints = append(config.Endpoints, n.Address)
	}
	room := max(client.MaxEndpoints-len(config.Endpoints), 0)
	config.Endpoints = append(config.Endpoints, o.members[:min(len(o.members), room)]...)
	monitor, err := o.newMonitor()
	if err != nil {
		return nil, err
	}
	defer monitor.Close()
	g, err := gateway.New(config)
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, g.Close()) }()
	server, err := clients.Serve(clients.Config{
		Listen: o.Listen, APIs: o.APIs, TLS: o.security.server,
		Env: plugins.Env{Log: o.log, Listen: core.Addr(o.Listen), Clients: &plugins.Clients{
			MaxConns: o.Connections, MaxRequestBytes: engine.MaxCommandBytes, Monitor: monitor,
			Guard: g, History: g.History, StatusAt: config.StatusAt, Endpoints: ids,
		}},
	}, service{monitor.Measure(g), g})
	if err != nil {
		return nil, fmt.Errorf("gateway: %w", err)
	}
	ctx, cancel := context.WithCancel(ctx)
	defer o.security.watch(ctx, g, server)()
	defer cancel()
	o.log.Info("gateway is running", "clients", server.Addr(), "nodes", config.Endpoints)
	if members = logMembers(ctx, g, o.log); ctx.Err() == nil {
		o.log.Warn("the cluster was restored or recovered; closing the connections of clients")
	} else {
		g.Leave()
		o.log.Info("gateway is stopping", "after", o.DrainDelay)
		time.Sleep(o.DrainDelay)
	}
	return members, server.Close()
}

// logMembers logs the addresses of the members for clients whenever they change, until ctx ends or
// the cluster is restored. It returns the last ones.
func logMembers(ctx context.Context, g *gateway.Gateway, log *slog.Logger) (last []string) {
	for tick := time.Tick(membersPause); ; {
		var addresses []string
		group, _ := g.Status().Group(core.DefaultGroup)
		for _, m := range group.Members {
			if m.API != "" {
				addresses = append(addresses, m.API)
			}
		}
		if len(addresses) > 0 && !slices.Equal(addresses, last) {
			last = addresses
			log.Info("members of the cluster", "clients", addresses)
		}
		select {
		case <-tick:
		case <-g.Restored():
			return last
		case <-ctx.Done():
			return last
		}
	}
}
