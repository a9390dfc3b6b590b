package machines

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/guard"
)

// A request for the machines that lag takes up to lagSurveys surveys, with lagPause between them.
const lagSurveys, lagPause = 5, 100 * time.Millisecond

// needLevel refuses a feature unless the cluster has a level. The node checks that itself, because
// a leader of an earlier version would append the entry.
func (o *Operations) needLevel(level core.FeatureLevel, feature string) error {
	switch s := o.config.Cluster.Group(core.DefaultGroup); {
	case s.FeatureLevel == 0:
		return core.ErrClosed
	case s.FeatureLevel < level:
		return guard.NeedsUpgrade(feature)
	case s.Upgrading:
		return core.ErrBusy
	}
	return nil
}

// lagging implements directory.Lagging.
func (o *Operations) lagging(ctx context.Context, _ *asked) (any, error) {
	level := o.config.Cluster.Group(core.DefaultGroup).FeatureLevel
	if len(o.config.Cluster.Directory().Groups) == 0 {
		return []directory.Lag{}, nil
	}
	for n := 1; ; n++ {
		census := o.config.Relay.Survey(ctx, o.members())
		lags := lagsOf(o.config.Cluster.Directory(), census.Nodes, level)
		if len(lags) == 0 || n == lagSurveys {
			return lags, nil
		}
		select {
		case <-ctx.Done():
			return lags, nil
		case <-time.After(lagPause):
		}
	}
}

// lagsOf returns the ready machines of which no replica is known to have committed a level.
func lagsOf(
	d *directory.Directory, nodes []directory.Holding, level core.FeatureLevel,
) []directory.Lag {
	type observed struct {
		level             core.FeatureLevel // the highest that is committed
		answers, isLeader bool
	}
	seen := map[core.GroupID]observed{}
	for _, h := range nodes {
		for _, r := range h.Replicas {
			s := seen[r.Group]
			s.answers, s.isLeader = s.answers || r.Error == "", s.isLeader || r.Role == "leader"
			if !r.Upgrading {
				s.level = max(s.level, r.FeatureLevel)
			}
			seen[r.Group] = s
		}
	}
	lags := []directory.Lag{}
	for _, g := range d.Groups {
		s, reason := seen[g.ID], "its leader has not committed the level yet"
		switch {
		case g.State != directory.Ready || s.level >= level:
			continue
		case !s.answers:
			reason = "no replica answers"
		case !s.isLeader:
			reason = "it has no leader"
		}
		lags = append(lags, directory.Lag{Machine: g.Name, FeatureLevel: s.level, Reason: reason})
	}
	slices.SortFunc(lags, func(a, b directory.Lag) int {
		return strings.Compare(a.Machine, b.Machine)
	})
	return lags
}
