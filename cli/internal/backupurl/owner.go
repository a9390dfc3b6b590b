package backupurl

import (
	"context"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/archive"
	"github.com/tidelock-raft/tidelock/persist/backup"
)

// Owner tells the backups of a cluster from those of other clusters in its bucket. A restored
// cluster may have the same name, and the backup of a named machine has no history of its cluster.
// So the lists of machines decide.
type Owner struct {
	of     backup.Meta
	others map[core.HistoryID]bool // of the machines that only other clusters list
}

// Owner reads the lists of machines of the other histories in the bucket of c. A damaged list shows
// nothing; only a failure of the store is an error.
func (c *Cluster) Owner(ctx context.Context, bucket archive.Bucket) (Owner, error) {
	o := Owner{c.Meta, map[core.HistoryID]bool{}}
	all, err := archive.List(ctx, bucket)
	isRead := map[core.HistoryID]bool{c.Meta.History.ID: true}
	for _, b := range all {
		var history core.HistoryID
		if history.UnmarshalText([]byte(b.History)) != nil || isRead[history] {
			continue
		}
		isRead[history] = true
		list, err := readList(ctx, bucket, history)
		if err := StoreFailure(err); err != nil {
			return o, err
		}
		for i := 0; err == nil && i < len(list.Groups); i++ {
			o.others[list.Groups[i].History.ID] = true
		}
	}
	for _, g := range slices.Concat(c.Machines, c.Dropped) {
		delete(o.others, g.History.ID)
	}
	return o, StoreFailure(err)
}

// HasMade reports whether the cluster has made a backup.
func (o Owner) HasMade(m backup.Meta) bool {
	if m.Name == "" && m.History.ID != o.of.History.ID {
		return false
	}
	return m.Cluster == o.of.Cluster && !o.others[m.History.ID]
}
