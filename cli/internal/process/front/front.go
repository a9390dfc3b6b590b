// Package front runs a gateway in front of a cluster, through all histories of that cluster. It
// knows neither flags nor signals: see cli/internal/cmd/gateway.
//
// Read next: transport/api/gateway.
package front

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"slices"
	"sync"
	"time"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/process/supervisor"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/clients"
	"github.com/tidelock-raft/tidelock/plugins/monitor"
	"github.com/tidelock-raft/tidelock/transport/api/gateway"
	"github.com/tidelock-raft/tidelock/transport/client"
	"github.com/tidelock-raft/tidelock/transport/secure"
)

// Config describes a gateway.
type Config struct {
	Listen      string
	Nodes       []connect.Endpoint
	APIs        []clients.API  // default: all
	Connections int            // limit of client connections; default: as on a node
	Budget      *core.Budget   // the memory for clients; default: as on a node
	DrainDelay  time.Duration  // how long serving continues after the context ends
	TLS         *secure.Server // for clients; default none
	NeedsLogin  bool           // see core.NodeStatus
	Client      client.Config  // for connections to nodes, without endpoints
	Log         *slog.Logger

	// Supervisor, if set, starts and stops nodes for gRPC clients.
	Supervisor *supervisor.Supervisor
	// Open opens the listener of a port; default net.Listen.
	Open func(network, address string) (net.Listener, error)
	// NewMonitor returns the monitor for one history.
	NewMonitor func() (*monitor.Monitor, error)
	// Watch, if set, starts what runs beside the server of one history until ctx ends.
	Watch func(ctx context.Context, api *clients.Server) (wait func())
}

// membersPause is the time between two looks at the members.
const membersPause = time.Second

// service is a gateway whose requests are measured.
type service struct {
	core.Service
	gateway *gateway.Gateway
}

// DescribeFor implements api.RemoteDescriber.
func (s service) DescribeFor(ctx context.Context) (core.Description, error) {
	return s.gateway.DescribeFor(ctx)
}

// OnMachine implements core.Host.
func (s service) OnMachine(ctx context.Context, name string) (core.MachineService, error) {
	return s.gateway.OnMachine(ctx, name)
}

// supervising is a service that starts and stops its nodes.
type supervising struct {
	service
	*supervisor.Supervisor
}

// Run serves until ctx ends.
func Run(ctx context.Context, o Config) (err error) {
	var members []string // addresses in the history before; Nodes may all have been replaced
	for err == nil && ctx.Err() == nil {
		members, err = serve(ctx, o, members)
	}
	return err
}

// serve serves one history of the cluster, and returns the addresses of its last members.
func serve(ctx context.Context, o Config, former []string) (members []string, err error) {
	config, ids := o.Client, map[string]core.NodeID{}
	for _, n := range o.Nodes {
		ids[n.Address] = n.ID
		config.Endpoints = append(config.Endpoints, n.Address)
	}
	if dial, given := config.Dial, slices.Clone(config.Endpoints); dial != nil {
		config.Dial = func(ctx context.Context, address string) (net.Conn, error) {
			return dial(secure.WithEndpoints(ctx, given), address) // the former members were learned
		}
	}
	former = slices.DeleteFunc(former, func(address string) bool {
		return slices.Contains(config.Endpoints, address)
	})
	room := max(client.MaxEndpoints-len(config.Endpoints), 0)
	config.Endpoints = append(config.Endpoints, former[:min(len(former), room)]...)
	monitor, err := o.NewMonitor()
	if err != nil {
		return nil, err
	}
	defer monitor.Close()
	g, err := gateway.New(config)
	if err != nil {
		return nil, err
	}
	closeGateway := sync.OnceValue(g.Close)
	defer func() { err = errors.Join(err, closeGateway()) }()
	if o.NeedsLogin {
		g.RequireLogin()
	}
	g.WrapMachines(monitor.Measure)
	measured := service{monitor.Measure(g), g}
	var served core.Service = measured
	if o.Supervisor != nil {
		served = supervising{measured, o.Supervisor}
	}
	server, err := clients.Serve(clients.Config{
		Listen: o.Listen, APIs: o.APIs, TLS: o.TLS, Open: o.Open,
		Env: plugins.Env{Log: o.Log, Listen: core.Addr(o.Listen), Clients: &plugins.Clients{
			MaxConns: o.Connections, MaxRequestBytes: engine.MaxLargeCommandBytes, Monitor: monitor,
			Guard: g, History: g.History, StatusAt: config.StatusAt, Endpoints: ids, Budget: o.Budget,
		}},
	}, served)
	if err != nil {
		return nil, fmt.Errorf("gateway: %w", err)
	}
	if o.Supervisor != nil {
		o.Supervisor.SetGateway(g, server.Addr())
	}
	ctx, cancel := context.WithCancel(ctx)
	if o.Watch != nil {
		defer o.Watch(ctx, server)()
	}
	defer cancel()
	o.Log.Info("gateway is running", "clients", server.Addr(), "nodes", config.Endpoints)
	members = logMembers(ctx, g, o.Log)
	if ctx.Err() == nil {
		o.Log.Warn("the cluster was restored or recovered; closing the connections of clients")
		_ = closeGateway() // fails the requests under way, which would keep the port closed
	} else {
		g.Leave()
		o.Log.Info("gateway is stopping", "after", o.DrainDelay)
		time.Sleep(o.DrainDelay)
	}
	return members, server.Close()
}

// logMembers logs the addresses of the members for clients whenever they change, until ctx ends or
// the cluster is restored. It returns the last ones. It also logs when no member answers.
func logMembers(ctx context.Context, g *gateway.Gateway, log *slog.Logger) (last []string) {
	unreached, wasClosed := "", false
	for tick := time.Tick(membersPause); ; {
		var addresses []string
		status := g.Status()
		if status.Unreached != unreached && status.Unreached != "" {
			log.Warn("the cluster is unreachable", "err", status.Unreached)
		}
		unreached = status.Unreached
		group, _ := status.Group(core.DefaultGroup)
		isClosed := status.Closed && group.UnreadyCause == core.UnreadyClosed
		if isClosed && !wasClosed {
			log.Error(group.Unready)
		}
		wasClosed = isClosed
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
