package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/discovery"
)

// ErrClusterExists is returned by Init if a node has data. Nothing was changed.
var ErrClusterExists = discovery.ErrHasData

// Init forms a new cluster of the nodes that wait with Discovery, and returns its members once they
// serve clients. c is the Config of any of the nodes. Without Discovery.Names, Init asks the node
// on this host for them.
//
// Call Init once in the life of a cluster, and never as part of a start: nodes whose volumes are
// not mounted look like new ones. Init refuses unless at least three nodes wait, every address
// answers, and no node has data. Errors: *ConfigError, ErrClusterExists, that of ctx, and others
// whose text says whether the cluster may still form.
func Init(ctx context.Context, c Config) ([]core.DiscoveredNode, error) {
	asksLocalNode := !c.discovers()
	if asksLocalNode {
		c.Discovery.Names = []string{net.JoinHostPort(defaults.Bind,
			strconv.Itoa(defaults.DiscoveryPort))}
	}
	c.Routes, c.Webhooks, c.Backup = Routes{}, nil, nil // only a node needs them
	c, err := c.complete()
	if err != nil {
		return nil, err
	}
	network, err := c.discoveryNetwork()
	if err != nil {
		return nil, err
	}
	init := discovery.InitConfig{Network: network, Names: c.Discovery.Names, Cluster: c.Cluster}
	if asksLocalNode {
		_, port, _ := net.SplitHostPort(c.Discovery.Listen)
		host := cmp.Or(discovery.HostOf(core.Addr(c.Discovery.Listen)), defaults.Bind)
		init.Names, init.Local = nil, net.JoinHostPort(host, port)
	}
	members, err := discovery.Init(ctx, init)
	if err != nil && ctx.Err() != nil && !errors.Is(err, ctx.Err()) {
		err = errors.Join(err, ctx.Err())
	}
	return members, err
}
