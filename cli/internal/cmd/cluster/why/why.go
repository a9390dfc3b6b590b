// Package why is the command that prints the problems of a cluster with their causes and remedies.
// Package diagnose finds them.
package why

import (
	"cmp"
	"context"
	"errors"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/backupurl"
	"github.com/tidelock-raft/tidelock/cli/internal/recovery/datadir"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// Options are the options of why.
type Options struct {
	connect.Options
	Data []string // data directories on this host to check as well

	CheckFiles bool // have all nodes check their files first
	All        bool // print every finding by itself
}

// New returns the command.
func New(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "why", Usage: "diagnose problems and suggest fixes",
		Description: "Asks every node and compares the answers. For each problem it prints the\n" +
			"cause, what follows from it, and up to three remedies. With --data it also checks the data\n" +
			"directory of a stopped node, without changing it, or has a running node check its own now.\n" +
			"The exit code is 0 if nothing is wrong or there are only warnings, 5 otherwise, and 2 if no\n" +
			"node answers.\n\n" +
			"  tidelock cluster why\n" +
			"  tidelock cluster why --data data/node3\n" +
			"  tidelock cluster why --check-files\n" +
			"  tidelock cluster why --output json",
		Flags: append(connect.Flags(), &cli.StringSliceFlag{
			Name: "data", Usage: "also check the data directory `DIR` of a node on this host",
		}, &cli.BoolFlag{
			Name: "check-files", Usage: "have every node check its files for damage now",
		}, &cli.BoolFlag{
			Name: "all", Usage: "print every finding by itself, also if it follows from another",
		}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			o := Options{common, c.StringSlice("data"), c.Bool("check-files"), c.Bool("all")}
			return run(c.Context, o, connect.GivenFlags(c))
		}),
	}
}

func run(ctx context.Context, o Options, flags []string) error {
	nodes, denied := o.AskForHealth(ctx)
	if denied != nil && !core.IsDenied(denied) {
		return o.Report(denied, 0)
	}
	var dirs []inspection
	for _, dir := range o.Data {
		dirs = append(dirs, o.inspect(ctx, nodes, dir))
	}
	var unchecked []string
	if o.CheckFiles {
		unchecked = o.checkAll(ctx, nodes)
	}
	if o.CheckFiles || slices.ContainsFunc(dirs, func(in inspection) bool { return in.isInUse }) {
		if after, err := o.AskForHealth(ctx); err == nil { // with the results of the checks
			nodes, denied = after, nil
		}
	}
	v := o.ViewOf(ctx, nodes)
	for _, in := range dirs {
		v.NoteInspected(in.id)
	}
	var ends backupurl.Ends
	v.ReadArchiveWith(func(all []diagnose.ArchiveReach) { ends.Compare(ctx, all) })
	r := v.Report()
	r.Unchecked = append(r.Unchecked, unchecked...)
	ofCluster := r.Findings
	for _, in := range dirs {
		id, dir, err := in.id, in.dir, in.err
		if in.unchecked != "" {
			r.Unchecked = append(r.Unchecked, quote.Sprintf("%s, which is in use: %s", dir, in.unchecked))
		}
		if _, isOfReplica := errors.AsType[datadir.ReplicaError](err); err == nil || isOfReplica {
			err = cmp.Or(checkIncarnation(v, id, dir), err)
		}
		if err != nil {
			var e elsewhere
			if errors.Is(err, core.ErrCorrupt) {
				e = elsewhereOf(v, ofCluster, id, dir)
			}
			if errors.Is(err, errOlderCopy) || errors.Is(err, errLostEntries) {
				e.findMoved(dir, o.Stores)
			}
			f := badDirectory(id, dir, err, e)
			v.Finish(&f)
			r.Findings = append([]diagnose.Finding{f}, r.Findings...)
		}
	}
	r.Connect(flags)
	if r.Healthy = diagnose.Healthy(r.Findings) && len(unchecked) == 0; !r.Healthy {
		r.Notes = nil // a damaged directory may need the files that they advise to remove
	}
	err := cmp.Or(o.print(r, denied), denied, diagnose.Reachable(nodes))
	if err == nil && !r.Healthy {
		err = exit.ErrUnhealthy
	}
	return exit.Reported(err)
}

// print prints a report. If all nodes have denied access, its JSON has the fields of that error
// too, as that of any other command.
func (o Options) print(r diagnose.Report, denied error) error {
	switch {
	case !o.JSON:
		return printReport(o.Out, r, o.All)
	case denied == nil:
		return connect.PrintJSON(o.Out, r)
	}
	return connect.PrintJSON(o.Out, struct {
		exit.Body
		diagnose.Report
	}{exit.BodyOf(denied), r})
}
