package server

import (
	"cmp"
	"time"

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
		Snapshots: snapshots, Keep: p.keep,
		MaxBytes: cmp.Or(c.RetainBytes, maxBytes), Now: p.clock.Wall, Log: c.Log,
	})
	p.disk.SetRetained(p.retained)
	return p.retained.Snapshots()
}

// keep returns how far back the retained log is to reach; zero: there is none.
func (c *Config) keep() time.Duration { return max(cmp.Or(c.Retain, defaults.Retain), 0) }

// minLack is the least by which a retained log counts as short. Clocks may differ by as much.
const minLack = time.Second

// retainedStatus returns core.GroupStatus.Retained.
func (p *parts) retainedStatus(g core.GroupID) *core.RetainedLog {
	s := p.retained.Status(g)
	if s == nil {
		return nil
	}
	history := p.records.History()
	if listed := p.cluster.Directory().Group(g); listed != nil {
		history = listed.History
	}
	lacks := p.keep - max(time.Duration(p.clock.Wall()-s.Time), 0)
	s.KeepMS = p.keep.Milliseconds()
	if lacks >= minLack && s.Index > max(history.From, 1) {
		s.LacksMS = lacks.Milliseconds()
	}
	return s
}

// addFiles adds what is known of the disks and of the retained log to the status of a replica.
func (p *parts) addFiles(s *core.GroupStatus) {
	p.keeper.AddStatus(s)
	s.Retained = p.retainedStatus(s.Group)
}
