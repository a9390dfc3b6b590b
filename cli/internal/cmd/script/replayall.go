package script

import (
	"context"
	"fmt"
	"strings"
	"sync"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/moment/source"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/value/reserved"
)

// replayAll compares the calls of each machine that matches the pattern and does not run src.
func replayAll(ctx context.Context, all replayOptions, src scripting.Source, parallel int) error {
	hash := hashOf(src)
	var total totalWrites
	defer total.print(all.Options)
	work := func(ctx context.Context, m *fleet.Machine, o connect.Options) error {
		running, err := runningOn(ctx, o)
		if err != nil {
			return err
		}
		if running.Hash == hash {
			record(m, fleet.Unchanged, resultOf(running))
			return nil
		}
		one := all
		one.Options, one.source = o, source.OfCluster(o)
		one.suffix = connect.MachineSuffix(o) + all.suffix
		r, err := compare(ctx, one, src)
		if err != nil {
			return err
		}
		total.add(r.Writes)
		return r.record(m)
	}
	return fleet.With(ctx, all.Options, false, func(f *fleet.Fleet) error {
		f.Run(ctx, fleet.Step{What: "replaying", Parallel: parallel, IsOnly: true}, f.Machines, work)
		fmt.Fprintln(all.Err, "Nothing was pushed.")
		return nil
	})
}

// totalWrites is the sum of the writes on several machines. They may be added concurrently.
type totalWrites struct {
	mu       sync.Mutex
	writes   reserved.Writes
	machines int64
}

func (t *totalWrites) add(w reserved.Writes) {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.writes.Add(w...)
	t.machines++
}

// print prints the sum, unless the output is JSON, which has the writes of each machine.
func (t *totalWrites) print(o connect.Options) {
	if len(t.writes) > 0 && !o.JSON {
		fmt.Fprintf(o.Out, "sum over %s:\n", countOf(t.machines, "machine"))
		printWrites(o.Out, t.writes)
	}
}

// record makes the comparison the outcome of a machine. The notes become its warnings, so that each
// is printed once.
func (r *replayed) record(m *fleet.Machine) error {
	for _, note := range append(r.gaps(), r.notes()[1:]...) {
		quote.Fprintf(r.options.Err, "%s\n", note)
	}
	m.Result = r
	if r.Differ == 0 && r.Refusal != "" {
		return r.refusal()
	}
	if r.Differ == 0 {
		m.State, m.Text = fleet.OK, fmt.Sprintf("%s, since %s", r.counts(), r.Since)
		return nil
	}
	var groups strings.Builder
	r.writeGroups(&groups)
	m.Text = strings.TrimSuffix(groups.String(), "\n")
	return &core.Failure{Code: "differs", Message: r.counts()}
}

// gaps says why the comparison has covered less than the period. Unlike the first of notes, it has
// no entry and no time, so it is the same for many machines.
func (r *replayed) gaps() (notes []string) {
	if r.Calls == 0 {
		notes = append(notes, "warning: nothing was compared, as the log has no calls to run again")
	}
	const less = "Less than the period was covered: "
	switch {
	case r.AwaitedConversion:
		notes = append(notes, less+"only the time since the running script has converted its rows.")
	case r.Push != 0:
		notes = append(notes, less+"only the time since the running script was installed.")
	case r.Gap != "":
		notes = append(notes, less+"the log has a gap.")
	case r.IsShort:
		notes = append(notes, less+"the log reaches back no further.")
	}
	return notes
}
