package server

import (
	"context"
	"errors"
	"fmt"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/members/discovery"
)

// This file says which clusters succeed each other at the location of Config.Backup. With discovery
// they have the same Discovery.Names, which lead to their nodes. Without, they have the same
// Config.Cluster, which a recovery keeps and a restore cannot.

// CheckSuccession (not meant for users) returns archive.ErrTaken if a restored node with this
// complete Config would not write to its Backup. isListed says that the waiting node on this host
// has found itself under its names. Other errors are those of the bucket.
func CheckSuccession(ctx context.Context, c Config, isListed bool) error {
	var name string
	if c.discovers() {
		name = c.provenName(ctx, isListed)
	}
	return archive.CheckSuccessor(ctx, c.Backup.Bucket, name)
}

// Succeed (not meant for users) gives the Backup of a complete Config to its cluster.
func Succeed(ctx context.Context, c Config) error {
	return archive.Claim(ctx, c.Backup.Bucket, c.successionName())
}

// checkTime bounds the wait of Init for the list of backups.
const checkTime = 15 * time.Second

// checkNoBackups refuses to begin an empty cluster where one may have been lost. If the bucket
// cannot be read, the nodes make the same check before they write there.
func (c Config) checkNoBackups(ctx context.Context) error {
	if c.Backup == nil || c.Backup.Bucket == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, checkTime)
	defer cancel()
	if !errors.Is(archive.CheckSuccessor(ctx, c.Backup.Bucket, ""), archive.ErrTaken) {
		return nil
	}
	return fmt.Errorf("%w: %s has its backups, so it needs no init. If its nodes are lost, run "+
		"tidelock restore with that URL; a new cluster needs another one",
		ErrClusterExists, c.Backup.Bucket)
}

// successionName returns the archive.Writer.Name that the configuration asks for. Buckets store its
// hash, so it must not change. A name without a dot leads to other hosts in each search domain, as
// in each namespace of Kubernetes, so the domain of the advertised host belongs to it.
func (c Config) successionName() string {
	if !c.discovers() {
		return "cluster " + c.Cluster
	}
	var names []string
	advertised := strings.ToLower(discovery.HostOf(core.Addr(c.Advertise)))
	_, domain, _ := strings.Cut(strings.TrimSuffix(advertised, "."), ".")
	for _, name := range c.Discovery.Names {
		host, _, _ := net.SplitHostPort(name)
		if !strings.ContainsAny(host, ".:") && domain != "" && net.ParseIP(advertised) == nil {
			name += " in " + domain
		}
		names = append(names, strings.Replace(strings.ToLower(name), ".:", ":", 1))
	}
	slices.Sort(names)
	return "discover " + strings.Join(slices.Compact(names), ",")
}

// provenName is successionName, but empty if the names do not lead to this node. A copy of the
// configuration file has the same names on any host.
func (c Config) provenName(ctx context.Context, isListed bool) string {
	n := discovery.Network{Resolve: c.Discovery.Resolve}
	if c.discovers() && !isListed && !n.Lists(ctx, c.Discovery.Names, string(c.discoveryAddress())) {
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
func (w backupWriter) Name(ctx context.Context) string {
	c := &w.parts.config
	name := c.provenName(ctx, c.agent != nil && c.agent.HasFoundItself())
	if name != "" && w.parts.records.Identity().CopyOf != 0 { // it runs beside its original
		name += ", copy " + c.Cluster
	}
	return name
}
