package restore

import (
	"context"
	"io"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/moment"
	"github.com/tidelock-raft/tidelock/cli/internal/moment/source"
	"github.com/tidelock-raft/tidelock/cli/internal/progress"
	"github.com/tidelock-raft/tidelock/cli/node"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// runMoment is run for --at and --before. It replays the log into a temporary backup.
func runMoment(ctx context.Context, o Options, r source.Request) error {
	c, err := o.Config.Complete() // before a long replay
	switch {
	case err != nil:
		return node.ExitError(err)
	case o.ResetTime:
		return errResetsMoment()
	case len(c.Peers) > 0 && (r.IsRelative || r.IsLatest && !r.IsURL()):
		return exit.Usagef("all nodes must get the same state, but this --at would name another for " +
			"each; use a time such as 2030-01-31T12:00:00Z, or --before INDEX")
	}
	if r, err = r.Pin(ctx); err != nil {
		return node.ExitError(err)
	}
	var saved moment.Saved
	return withCopy(o, "", func(w io.Writer) (err error) {
		saved, err = r.Save(ctx, w, source.Machine{}, moment.Options{
			Machine: c.Machine.Name, MachineOptions: c.Machine.Options, Meter: progress.New(o.Err),
			Warnings: o.Err,
		})
		return node.ExitError(err)
	}, func(o Options) error {
		quote.Fprintf(o.Err, "the state is that of %v\n", saved)
		if r.IsLatest && len(c.Peers) > 0 { // a time names the same entry for all nodes
			quote.Fprintf(o.Err, "all nodes must print this entry; --before %d names it\n",
				saved.Meta.Snapshot.Index+1)
		}
		rest, err := othersAt(ctx, o, r, saved)
		if err != nil {
			return err
		}
		return run(o, rest)
	})
}

// othersAt returns the machines that belong to a state of the default machine.
func othersAt(
	ctx context.Context, o Options, r source.Request, saved moment.Saved,
) (others, error) {
	at := r.Moment
	if at.Before != 0 && saved.IsLatest && r.IsURL() { // the others may have gone on for long
		at = moment.Moment{IsLatest: true}
	} else if at.Before != 0 { // each machine has its own indexes
		at = moment.Moment{At: saved.Until}
	}
	rest := others{source: r.Words(at)}
	r.Moment = at
	machines, err := r.Machines(ctx, o.Err, saved)
	for _, g := range machines {
		rest.names = append(rest.names, g.Name)
	}
	slices.Sort(rest.names)
	return rest, err
}
