package server

import (
	"cmp"
	"path/filepath"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/plugins"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/space"
)

// maxUsageMachines bounds core.DiskUsage.Machines.
const maxUsageMachines = 3

// layout returns the layout of the data directory, whose identity names this store.
func (c Config) layout(store string) records.Layout {
	l := records.Layout{Dir: c.Dir, Store: store}
	l.Stores = []string{"wal", "bbolt", "pebble"} // version 0.7 has left no marks
	for _, p := range plugins.List(plugins.Store) {
		l.Stores = append(l.Stores, p.Name)
	}
	return l
}

// fullDisk returns the status of the disk of a node that waits to start.
func (c Config) fullDisk() *core.DiskStatus {
	s := space.Measure(c.fs(), c.Dir)
	s.State = core.DiskFull
	if owner, err := nodedir.ReadIdentity(c.fs(), c.Dir); err == nil {
		s.Usage = c.layout(owner.Store).Usage()
	}
	return &s
}

// surveyFiles sets p.usage.
func (p *parts) surveyFiles() {
	usage := p.config.layout(p.config.Store.Name).Usage()
	if usage == nil {
		return // the directory is gone, which ends the node
	}
	usage.Dir, _ = filepath.Abs(p.config.Dir) // if it stays empty, why prints a placeholder
	usage.ReusableBytes = uint64(p.ended.ReusableBytes())
	free := p.retained.Bodies() // they count as free space
	usage.Snapshots.Files -= min(free.Files, usage.Snapshots.Files)
	usage.Snapshots.Bytes -= min(free.Bytes, usage.Snapshots.Bytes)
	uses := p.node.DiskUses()
	slices.SortStableFunc(uses, func(a, b engine.DiskUse) int {
		return cmp.Compare(b.SnapshotBytes+b.LogBytes, a.SnapshotBytes+a.LogBytes)
	})
	for _, u := range uses[:min(len(uses), maxUsageMachines)] {
		if r := p.replicas.Get(u.Group); r != nil {
			usage.Machines = append(usage.Machines, core.MachineUsage{
				Name:          cmp.Or(r.Name(), core.DefaultMachine),
				SnapshotBytes: uint64(u.SnapshotBytes), LogBytes: uint64(u.LogBytes),
			})
		}
	}
	p.usage.Store(usage)
}
