package server

import (
	"context"
	"fmt"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/purge"
)

// Deleted data is gone from a node's files after four periods, of which logAge is the least:
//
//	1     until a snapshot lacks it                       core/engine
//	1     until the entries before that are compacted     core/engine
//	1/2   until the store is erased                       internal/purge
//
// Beside the last two, the retained log keeps it for up to 5/4 of Config.Retain, or 5/2 periods.
// The rest is for the time that these steps take.
const minLogAge = 5 * time.Second

// logAge returns engine.Config.LogAge.
func (c *Config) logAge() time.Duration { return max(c.keep()/2, minLogAge) }

// newPurger sets p.purger. These snapshots include the retained ones.
func (p *parts) newPurger(fsys vfs.FS, snapshots core.Snapshots) {
	c := &p.config
	eraser := purge.NewEraser(purge.EraserConfig{
		Log: c.Log, Store: p.store, Removals: p.ended.Removals, End: p.end,
		Period: func() time.Duration { return p.node.Period() },
		Unerasable: func() error {
			if found, err := nodedir.HasFiles(fsys, c.storeDir()); err == nil && !found {
				return nil
			}
			return fmt.Errorf("the store %s cannot erase removed entries from its files", c.Store.Name)
		},
	})
	p.purger = &purge.Purger{
		Store: p.store, Snapshots: snapshots, Eraser: eraser, Status: p.cluster.Group,
		NeededFrom: p.neededFrom(), Compact: func(e engine.Purge) { p.node.Purge(e) },
		DropRetained: func(g core.GroupID, before core.Index) error {
			return p.retained.Purge(g, before)
		},
	}
}

// purgeLog implements replicas.Config.Purge.
func (p *parts) purgeLog(ctx context.Context, g core.GroupID, through core.Index) error {
	err := p.purger.Purge(ctx, g, through)
	if log := p.replicas.GroupLog(); err != nil {
		log.Warn("the log is not purged", "group", g, "through", uint64(through), "err", err)
	} else {
		log.Info("the log is purged", "group", g, "through", uint64(through))
	}
	return err
}
