package backupurl

import (
	"context"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// IsSealed reports whether a state of a named machine is known to have all writes up to its drop:
// see drop.go in package archive.
func IsSealed(ctx context.Context, root archive.Bucket, state backup.Meta) (ok bool, _ error) {
	log := Folder(root, state.Name).(archive.Folders).Folder("log")
	format := state.History.ID.String() + "-%d.node%d.end"
	err := log.List(ctx, func(name string, _ int64) error {
		var last, node uint64
		_, err := fmt.Sscanf(name, format, &last, &node)
		ok = ok || err == nil && core.Index(last) <= state.Snapshot.Index
		return nil
	})
	if err != nil {
		return false, fmt.Errorf("list %s: %w", log, err)
	}
	return ok, nil
}

// IsDropped reports whether the cluster of a named machine has backups in a bucket, and no longer
// lists the machine. current, unless nil, has the machines of the running cluster with the history
// own. It counts instead of the list in the bucket, which is outdated after an outage.
func IsDropped(
	ctx context.Context, root archive.Bucket, state backup.Meta, own core.HistoryID,
	current *directory.Directory,
) (ok bool, _ error) {
	isIt := func(g *directory.Group) bool { return g.History.ID == state.History.ID }
	if current != nil && slices.ContainsFunc(current.Machines(), isIt) {
		return false, nil
	}
	newest, _, err := archive.Newest(ctx, root)
	for _, b := range newest {
		c, err := ReadCluster(ctx, root, b.Name)
		if err != nil {
			return false, err
		}
		isCurrent := current != nil && c.Meta.History.ID == own
		if !isCurrent && slices.ContainsFunc(c.Machines, isIt) {
			return false, nil
		}
		ok = ok || c.Owns(state)
	}
	return ok, err
}
