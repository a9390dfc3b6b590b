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
		err := p.records.Present()
		if g, isOpen := p.node.GroupStatus(core.DefaultGroup); err == nil && isOpen {
			p.cluster.SetMembers(g.Members)
			err = p.records.NoteApplied(p.store, g.AppliedIndex)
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
			p.Log.Warn("checking the data directory", "error", err)
		}
		select {
		case <-ctx.Done():
			return
		case <-ticker.C:
		}
	}
}

// end stops the node for this reason, unless it is already stopping for another.
func (p *parts) end(reason error) {
	select {
	case p.ending <- reason:
	default:
	}
}
