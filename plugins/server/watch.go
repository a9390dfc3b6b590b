package server

import (
	"context"
	"errors"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/records"
)

// watchPeriod is the time between two checks of the data directory.
const watchPeriod = time.Second

// watch checks the data directory and records the end of the log, until ctx ends.
func (p *parts) watch(ctx context.Context) {
	ticker := time.NewTicker(watchPeriod)
	defer ticker.Stop()
	var last string // that was logged
	for round := 0; ; round++ {
		err := p.checkPresent(ctx)
		if err == nil && p.cluster.IsRemoved() {
			err = p.records.RecordRemoval()
		}
		if err == nil {
			err = p.noteApplied()
		}
		if err == nil {
			err = errors.Join(p.replicas.CheckSnapshots(round), p.seeds.Sweep(p.cluster.Directory()))
		}
		if records.IsFatal(err) {
			p.end(err)
			return
		}
		if err != nil && err.Error() != last {
			last = err.Error()
			p.config.Log.Warn("checking the data directory", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// noteApplied records the members and the last applied entry of core.DefaultGroup.
func (p *parts) noteApplied() error {
	g, isOpen := p.node.GroupStatus(core.DefaultGroup)
	if !isOpen {
		return nil
	}
	p.cluster.SetMembers(g.Members)
	return p.records.NoteApplied(p.store, g.AppliedIndex)
}
