package machines

import (
	"context"
	"slices"
	"strings"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/sleep"
)

// A request for the machines that lag takes up to lagSurveys surveys, with lagPause between them.
const lagSurveys, lagPause = 5, 100 * time.Millisecond

// lagging implements directory.Lagging.
func (o *Operations) lagging(ctx context.Context, _ *asked) (any, error) {
	level := o.cluster.Group(core.DefaultGroup).FeatureLevel
	if len(o.cluster.Directory().Groups) == 0 {
		return []directory.Lag{}, nil
	}
	for n := 1; ; n++ {
		census := o.relay.Survey(ctx, presentIDs(o.cluster))
		lags := lagsOf(o.cluster.Directory(), census.Nodes, level)
		if len(lags) == 0 || n == lagSurveys {
			return lags, nil
		}
		if sleep.For(ctx, lagPause) != nil {
			return lags, nil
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
