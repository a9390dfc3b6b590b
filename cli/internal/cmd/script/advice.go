package script

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
)

// maxLeftOut is the most machines that advice names.
const maxLeftOut = 10

// warnOfTemplates warns of templates that the pattern does not match, and that lack the change.
func (r *rollout) warnOfTemplates(ctx context.Context) {
	if r.command == "" || ctx.Err() != nil {
		return
	}
	o := r.fleet.Options
	for _, name := range r.fleet.OtherTemplates() {
		var has string
		switch running, err := runningOn(ctx, o.OfMachine(name)); {
		case errors.Is(err, core.ErrNoMachine), err == nil && r.isDone(running.Kept):
			continue
		case err != nil:
			has = quote.Sprintf("could not be read (%s)", exit.BodyOf(err).Message)
		default:
			has = fmt.Sprint("runs version ", running.Version)
		}
		if slices.ContainsFunc(r.fleet.Directory.Groups, func(g *directory.Group) bool {
			return g.Like == name && g.State == directory.Ready && !r.fleet.Matches(g.Name)
		}) {
			has += "; it has other tenants, so leave it unless they get this change too"
		}
		fmt.Fprintf(o.Err, "warning: the template %s does not match the pattern, and %s; to change it "+
			"for new machines, run: %s --on-machine %[1]s%[4]s\n", name, has, r.command, r.flags)
	}
}

// advise says how to go on after a rollout has stopped.
func (r *rollout) advise(o connect.Options) {
	changed := r.fleet.Count(fleet.Changed, fleet.Unhealthy, fleet.Unknown)
	defer r.adviseOnFailing(o)
	switch {
	case changed == 0:
		fmt.Fprintln(o.Err, "no machine was changed")
		return
	case r.fleet.Count(fleet.Pending, fleet.Failed, fleet.Unknown) == 0 && len(r.failing()) > 0:
	case r.fleet.Count(fleet.Unhealthy) > 0 && !r.onlyWarns():
		fmt.Fprintln(o.Err, "to continue, mend the unhealthy machines and repeat the command, or add "+
			"--skip-checks")
	default:
		fmt.Fprintln(o.Err, "to continue, repeat the command")
	}
	r.adviseOnGoingBack(o)
}

// adviseOnFailing says how to go on without the machines that have failed, if they are exceptions.
func (r *rollout) adviseOnFailing(o connect.Options) {
	failing := r.failing()
	tried := len(r.fleet.Machines)
	if r.fleet.Count(fleet.Unhealthy) > 0 {
		tried -= r.fleet.Count(fleet.Pending)
	}
	switch n := len(failing); {
	case n == 0 || r.fleet.Count(fleet.Pending) == 0:
	case r.isRollback && r.fleet.Count(fleet.Changed) > 0:
		fmt.Fprintln(o.Err, "the templates go back last, once no tenant fails; mend those that have "+
			"failed or leave them out with --except, and repeat the command")
	case n <= maxLeftOut && (n == 1 || 2*n < tried):
		fmt.Fprintf(o.Err, "to leave out what has failed, repeat the command with:%s\n",
			fleet.ExceptSuffix(failing))
	}
}

// failing returns the names of the machines that have an error.
func (r *rollout) failing() (names []string) {
	for _, m := range r.fleet.Machines {
		if m.Err != nil {
			names = append(names, m.Name)
		}
	}
	return names
}
