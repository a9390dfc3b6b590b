package script

import (
	"context"
	"fmt"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// replayAll compares the calls of each machine that matches the pattern and does not run src.
func replayAll(ctx context.Context, all replayOptions, src scripting.Source, parallel int) error {
	hash := hashOf(src)
	work := func(ctx context.Context, m *fleet.Machine, o connect.Options) error {
		var running answer
		if err := inSession(o, func(s session) (err error) {
			running, err = s.running(ctx)
			return err
		}); err != nil {
			return err
		}
		if running["hash"] == hash {
			record(m, fleet.Unchanged, running)
			return nil
		}
		one := all
		one.Options, one.source = o, source.OfCluster(o)
		one.suffix = connect.MachineSuffix(o) + all.suffix
		r, err := compare(ctx, one, src)
		if err != nil {
			return err
		}
		return r.record(m)
	}
	return fleet.With(ctx, all.Options, false, func(f *fleet.Fleet) error {
		f.Run(ctx, fleet.Step{What: "replaying", Parallel: parallel, IsOnly: true}, f.Machines, work)
		return nil
	})
}

// record makes the comparison the outcome of a machine. The notes become its warnings, so that each
// is printed once.
func (r *replayed) record(m *fleet.Machine) error {
	for _, note := range r.notes()[1:] {
		quote.Fprintf(r.options.Err, "%s\n", note)
	}
	m.Result = r
	if r.Differ == 0 {
		m.State, m.Text = fleet.OK, fmt.Sprintf("%s, since %s", r.counts(), r.Since)
		return nil
	}
	var groups strings.Builder
	r.writeGroups(&groups)
	m.Text = strings.TrimSuffix(groups.String(), "\n")
	return &core.Failure{Code: "differs", Message: r.counts()}
}
