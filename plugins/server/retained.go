package server

import (
	"cmp"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/nodedir"
	"github.com/tidelock-raft/tidelock/persist/retained"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/defaults"
)

// The default of Config.RetainBytes is this fraction of the disk, but at most maxDefaultRetained.
const (
	retainedShare      = 4
	maxDefaultRetained = 4 << 30
)

// openRetained sets p.retained, and returns the snapshots for the node.
func (p *parts) openRetained(fsys vfs.FS, snapshots core.Snapshots) core.Snapshots {
	c := &p.config
	maxBytes := int64(maxDefaultRetained)
	if _, size := p.disk.Space(); size > 0 {
		maxBytes = min(maxBytes, size/retainedShare)
	}
	p.retained = retained.Open(retained.Config{
		FS: fsys, Dir: nodedir.Retained(c.Dir), Disk: p.records.Identity().Disk, Store: p.store,
		Snapshots: snapshots, Keep: max(cmp.Or(c.Retain, defaults.Retain), 0),
		MaxBytes: cmp.Or(c.RetainBytes, maxBytes), Now: p.clock.Wall, Log: c.Log,
	})
	p.disk.SetRetained(p.retained)
	return p.retained.Snapshots()
}
