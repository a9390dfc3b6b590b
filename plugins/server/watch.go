package server

import (
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/persist/vfs"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/records"
)

// watchPeriod is the time between two checks of the data directory.
const watchPeriod = time.Second

// watch checks and tidies the data directory, and records the end of the log, until ctx ends.
func (p *parts) watch(ctx context.Context) {
	ticker := time.NewTicker(watchPeriod)
	defer ticker.Stop()
	var last string // that was logged
	for round, began := 0, time.Now(); ; round++ {
		if time.Since(began) >= p.config.peerWait() && p.witness.IsAccepted() {
			p.standing.Observe(p.cluster.Group(core.DefaultGroup))
		}
		err := p.checkPresent(ctx)
		if err == nil && p.cluster.IsRemoved() {
			err = p.records.RecordRemoval()
		}
		if err == nil {
			err = p.noteApplied()
		}
		if err == nil || vfs.IsFull(err) { // no removal waits for space
			err = errors.Join(err, p.replicas.CheckSnapshots(round), p.seeds.Sweep(p.cluster.Directory()),
				records.RemoveExpiredToken(p.config.fs(), p.config.Dir, p.clock.Wall()),
				p.noteRestored())
		}
		if records.IsFatal(err) {
			p.end(err)
			return
		}
		p.retained.Expire()
		p.surveyFiles()
		if err != nil && err.Error() != last {
			last = err.Error()
			p.config.Log.Warn("the periodic check and cleanup of the data directory has failed; the "+
				"node retries", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// noteApplied records the members and the last applied entry of core.DefaultGroup, and reports to
// the other members.
func (p *parts) noteApplied() error {
	g, isOpen := p.node.GroupStatus(core.DefaultGroup)
	if !isOpen {
		return nil
	}
	p.cluster.SetMembers(g.Members)
	defer p.witness.Report()
	return p.records.NoteApplied(p.store, g)
}
