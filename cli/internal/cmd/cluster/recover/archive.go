package recover

import (
	"context"
	"maps"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// archived is the part of a plan that compares the survivors with the archive.
type archived struct {
	Archive []diagnose.ArchiveReach `json:"archive,omitempty"`

	isNone bool // the nodes have no scheduled backups
}

// compareOffline reads the archive for the plan of stopped nodes.
func compareOffline(ctx context.Context, all []diagnose.ArchiveReach) archived {
	new(backupurl.Ends).Compare(ctx, all)
	return archived{Archive: all}
}

// compareOnline reads the archive for the plans of named machines, which are given by name. If the
// survey or askNodes has failed, the archive may reach further.
func (s sight) compareOnline(ctx context.Context, plans map[string]directory.Recovery) archived {
	var all []diagnose.ArchiveReach
	at := diagnose.LocationOf(s.surveyed, s.census)
	for _, name := range slices.Sorted(maps.Keys(plans)) {
		p := plans[name]
		r := diagnose.ReachOf(name, 0, p.Source, &core.GroupStatus{LastIndex: p.Last})
		if g := s.ready(name); g != nil {
			r = diagnose.ReachOf(name, g.History.ID, p.Source, s.statusOf(g.ID, p))
			r.Location = at
		}
		all = append(all, r)
	}
	a := compareOffline(ctx, all)
	a.isNone = len(s.surveyed) > 0 && at.URL == ""
	return a
}

// statusOf returns the status of the source of a plan. If the survey has seen another log, it has
// only LastIndex.
func (s sight) statusOf(g core.GroupID, p directory.Recovery) *core.GroupStatus {
	for _, h := range s.census.Nodes {
		for i := 0; h.Node == p.Source && i < len(h.Replicas); i++ {
			if r := &h.Replicas[i]; r.Group == g && r.LastIndex == p.Last {
				return &r.GroupStatus
			}
		}
	}
	return &core.GroupStatus{LastIndex: p.Last}
}

// write writes the comparisons, and what comes before the recovery.
func (a archived) write(b *strings.Builder) {
	for _, line := range diagnose.DescribeReaches(a.Archive) {
		quote.Fprintf(b, "archive %s\n", line)
	}
	if a.isNone {
		return
	}
	for _, line := range diagnose.RestoreFirst(a.Archive) {
		quote.Fprintf(b, "first   %s\n", line)
	}
}
