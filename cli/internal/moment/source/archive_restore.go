package source

import (
	"context"
	"io"
	"os"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// LatestAt returns the request for the newest state at the URL of scheduled backups.
func LatestAt(url string) Request {
	return Request{Source: Source{path: url}, Moment: moment.Moment{IsLatest: true}}
}

// Machines returns the other machines of a saved state of the default machine. For the latest state
// of an archive, it adds those that were created after the last archived entry of that one.
func (r Request) Machines(
	ctx context.Context, warnings io.Writer, saved moment.Saved,
) ([]*directory.Group, error) {
	if !r.IsURL() || !r.IsLatest {
		return slices.DeleteFunc(slices.Clone(saved.Directory.Groups), func(g *directory.Group) bool {
			return g.State != directory.Ready
		}), nil
	}
	schedule, _, err := backupurl.Parse(r.path, os.Getenv)
	if err != nil {
		return nil, err
	}
	c, err := backupurl.ClusterOf(ctx, schedule.Bucket, saved.Meta, saved.Directory)
	if err == nil && c.Doubt != nil {
		quote.Fprintf(warnings, "warning: later creations of machines may be unknown: %v\n", c.Doubt)
	}
	return slices.Concat(c.Machines, c.Dropped), err
}

// GoesOn reports whether an archive has entries of a machine after one, up to a time or the latest.
// For another source it returns false.
func (r Request) GoesOn(ctx context.Context, m Machine, last core.Index) (bool, error) {
	if !r.IsURL() {
		return false, nil
	}
	spans, release, err := r.open(ctx, m, moment.Options{})
	if err != nil {
		return false, err
	}
	defer release()
	for _, s := range spans {
		next := s.Meta.Snapshot.Time // of the first state of the span after last
		if s.Last <= last {
			continue
		}
		if !r.IsLatest && s.Meta.Snapshot.Index <= last {
			entries, err := s.Entries(nil, last+1, last+2)
			if err != nil {
				return false, err
			}
			return entries[0].Time <= r.At.UnixNano(), nil
		}
		if r.IsLatest || next <= r.At.UnixNano() {
			return true, nil
		}
	}
	return false, nil
}
