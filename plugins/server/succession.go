package server

import (
	"context"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/discovery"
)

// This file says which clusters succeed each other at the location of Config.Backup. With discovery
// they have the same Discovery.Names, which lead to their nodes. Without, they have the same
// Config.Cluster, which a recovery keeps and a restore cannot.

// CheckSuccession (not meant for users) returns archive.ErrTaken if a restored node with this
// complete Config would not write to its Backup. Other errors are those of the bucket.
func CheckSuccession(ctx context.Context, c Config) error {
	var name string
	if c.discovers() {
		name = c.provenName(ctx)
	}
	return archive.CheckSuccessor(ctx, c.Backup.Bucket, name)
}

// Succeed (not meant for users) gives the Backup of a complete Config to its cluster.
func Succeed(ctx context.Context, c Config) error {
	return archive.Claim(ctx, c.Backup.Bucket, c.successionName())
}

// successionName returns the archive.Writer.Name that the configuration asks for. Buckets store its
// hash, so it must not change.
func (c Config) successionName() string {
	if !c.discovers() {
		return "cluster " + c.Cluster
	}
	var names []string
	for _, name := range c.Discovery.Names {
		names = append(names, strings.Replace(strings.ToLower(name), ".:", ":", 1))
	}
	slices.Sort(names)
	return "discover " + strings.Join(slices.Compact(names), ",")
}

// provenName is successionName, but empty if the names do not lead to this node. A copy of the
// configuration file has the same names on any host.
func (c Config) provenName(ctx context.Context) string {
	n := discovery.Network{Resolve: c.Discovery.Resolve}
	if c.discovers() && !n.Lists(ctx, c.Discovery.Names, string(c.discoveryAddress())) {
		return ""
	}
	return c.successionName()
}

// backupWriter implements archive.Writer.
type backupWriter struct{ parts *parts }

// Status implements archive.Writer.
func (w backupWriter) Status() core.NodeStatus {
	return w.parts.replicas.Default().Service().Status()
}

// Name implements archive.Writer.
func (w backupWriter) Name(ctx context.Context) string { return w.parts.config.provenName(ctx) }
