package recover

import (
	"context"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// archived is the part of a plan that compares the survivors with the archive.
type archived struct {
	Archive []diagnose.ArchiveReach `json:"archive,omitempty"`

	silent []core.NodeID // the lost members that do not answer
	isNone bool          // the nodes have no scheduled backups
}

// compareOffline reads the archive for the plan of stopped nodes.
func compareOffline(ctx context.Context, all []diagnose.ArchiveReach) archived {
	new(backupurl.Ends).Compare(ctx, all)
	return archived{Archive: all}
}

// compareOnline reads the archive for the plans of named machines, which are given by name.
func (s sight) compareOnline(
	ctx context.Context, o connect.Options, plans map[string]directory.Recovery,
) (a archived, _ error) {
	nodes, err := o.OfCluster().AskAll(ctx)
	if err != nil {
		return a, err
	}
	url := diagnose.BackupURL(slices.DeleteFunc(nodes, func(n diagnose.Node) bool {
		return !s.isSurveyed[n.ID]
	}))
	for _, g := range s.census.Directory.Groups {
		p, ok := plans[g.Name]
		if !ok || g.State != directory.Ready {
			continue
		}
		r := diagnose.ReachOf(g.Name, g.History.ID, p.Source, s.statusOf(g.ID, p))
		r.URL = url
		a.Archive = append(a.Archive, r)
		for _, id := range p.Lost {
			if isSurveyed, isMember := s.isSurveyed[id]; isMember && !isSurveyed {
				a.silent = append(without(a.silent, []core.NodeID{id}), id)
			}
		}
	}
	slices.Sort(a.silent)
	new(backupurl.Ends).Compare(ctx, a.Archive)
	a.isNone = url == ""
	return a, nil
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
	for _, line := range diagnose.Lines(diagnose.RestoreFirst(a.Archive, a.silent)) {
		quote.Fprintf(b, "first   %s\n", line)
	}
}
