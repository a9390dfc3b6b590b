package server

import (
	"cmp"
	"context"
	"errors"
	"net"
	"strconv"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/access"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
)

// ErrClusterExists is returned by Init if a node has data, or Config.Backup has backups. Nothing
// was changed.
var ErrClusterExists = discovery.ErrHasData

// ErrNotFormed is returned by Init if the nodes are not ready to form a cluster. Nothing was
// changed.
var ErrNotFormed = discovery.ErrNotReady

// Init forms a new cluster of the nodes that wait, and returns its members once they serve clients.
// With Discovery.Names, c is the Config of any of the nodes. With only an ID, it is the Config of a
// node that runs on this host. With neither, Init asks the node on this host for the names.
//
// If other hosts reach a node's port for clients, Init adds the user admin and turns access control
// on, unless the node has Insecure or requires client certificates; see Discovery.SaveToken.
//
// Call Init once in the life of a cluster, and never as part of a start: nodes whose volumes are
// not mounted look like new ones. Init refuses unless every address answers, no node has data,
// and Backup has no backups. With Discovery, at least three nodes must wait. Errors: *ConfigError,
// ErrClusterExists, ErrNotFormed and that of SaveToken; after any other, the cluster may still
// form.
func Init(ctx context.Context, c Config) ([]core.DiscoveredNode, error) {
	members, err := c.init(ctx)
	if err != nil && ctx.Err() != nil && !errors.Is(err, ctx.Err()) {
		err = errors.Join(err, ctx.Err())
	}
	return members, err
}

func (c Config) init(ctx context.Context) ([]core.DiscoveredNode, error) {
	if err := c.checkNoBackups(ctx); err != nil {
		return nil, err
	}
	if c.ID != 0 && !c.discovers() {
		c, err := c.complete()
		if err != nil {
			return nil, err
		}
		return c.initFixed(ctx)
	}
	init, _, err := c.initConfig()
	if err != nil {
		return nil, err
	}
	return discovery.Init(ctx, init)
}

// Restore (not meant for users) founds a cluster from a backup, for the command tidelock restore.
type Restore = discovery.Restore

// OpenRestore (not meant for users) is the survey of Init for a Restore. c is the Config of the
// node on this host, with Discovery.Names. It waits while a restore runs on any host, and tells
// report so. timeout bounds each later wait for nodes. Errors: those of Init.
func OpenRestore(
	ctx context.Context, c Config, timeout time.Duration, report func(string),
) (*Restore, error) {
	init, path, err := c.initConfig()
	if err != nil {
		return nil, err
	}
	r, err := discovery.OpenRestore(ctx, discovery.RestoreConfig{
		InitConfig: init, Path: path, Timeout: timeout, Report: report,
	})
	return r, asConfigError(err)
}

// initConfig returns the way to the nodes, and the data path.
func (c Config) initConfig() (init discovery.InitConfig, path string, _ error) {
	asksLocalNode := !c.discovers()
	if asksLocalNode {
		c.Discovery.Names = []string{net.JoinHostPort(defaults.Bind,
			strconv.Itoa(defaults.DiscoveryPort))}
	}
	c.Routes, c.Webhooks, c.Backup = Routes{}, nil, nil // only a node needs them
	c, err := c.complete()
	if err != nil {
		return init, "", err
	}
	_, port, _ := net.SplitHostPort(c.Discovery.Listen)
	host := cmp.Or(discovery.HostOf(core.Addr(c.Discovery.Listen)), defaults.Bind)
	init.Cluster, init.Local = c.Cluster, net.JoinHostPort(host, port)
	if !asksLocalNode {
		init.Names = c.Discovery.Names
	}
	init.NewToken = c.newAdminToken()
	init.Network, err = c.discoveryNetwork()
	return init, c.Dir, err
}

// newAdminToken returns discovery.InitConfig.NewToken.
func (c Config) newAdminToken() func() ([]byte, error) {
	if c.Discovery.SaveToken == nil {
		return nil
	}
	return func() ([]byte, error) {
		secret, token := access.NewToken(access.FirstAdmin, 0)
		return token.Hash, c.Discovery.SaveToken(secret)
	}
}
