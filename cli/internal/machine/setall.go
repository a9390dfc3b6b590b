package machine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/args"
	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	parallelMoves = 4                      // the usual number of machines that set moves at a time
	pendingPause  = 500 * time.Millisecond // before a move is requested again that has to wait
	maxIdlePauses = 10                     // in a row while no other move advances
)

// takingPatterns adds the flags and the help for patterns to the command set.
func takingPatterns(set *cli.Command) *cli.Command {
	set.Description += "\n  raft-client machine set 'tenant-*' --max-size 64MiB   # each that matches"
	set.Flags = append(set.Flags, fleet.ParallelFlag(), &cli.StringFlag{
		Name: args.OnMachine, DefaultText: "the argument",
		Usage: "`NAME` of the machine or a pattern, in place of the argument",
	})
	return set
}

// nameToSet returns the name or the pattern that set is given.
func nameToSet(c *cli.Context) (string, error) {
	if c.IsSet(args.OnMachine) == (c.NArg() == 1) {
		return "", exit.Usagef("set needs one NAME or pattern, as its argument or by --%s",
			args.OnMachine)
	}
	name := c.Args().First() + c.String(args.OnMachine)
	if connect.IsPattern(name) {
		return name, connect.CheckPattern(name)
	}
	return name, fleet.NeedsPattern(c, connect.Options{}, "parallel")
}

// setter changes the settings of the machines that match a pattern.
type setter struct {
	fleet    *fleet.Fleet
	cluster  *client.Client
	settings client.MachineSettings
	moves    bool // the settings are about the placement
}

// setAll changes the settings of each machine that matches a pattern. A failure does not stop the
// others.
func setAll(c *cli.Context, o connect.Options, pattern string, s client.MachineSettings) error {
	o.Pattern = pattern
	t := &setter{settings: s, moves: c.IsSet("replicas") || c.IsSet("nodes")}
	usual := fleet.DefaultParallel
	if t.moves {
		usual = parallelMoves
	}
	parallel, err := fleet.Parallel(c, o, usual)
	if err != nil {
		return err
	}
	limit := c.Duration("wait")
	if limit < 0 {
		return exit.Usagef("--wait must not be negative, got %v", limit)
	}
	ctx, cancel := connect.Within(c.Context, limit)
	defer cancel()
	return fleet.With(ctx, o, true, func(f *fleet.Fleet) error {
		return o.WithDirectory(func(cluster *client.Client) error {
			t.fleet, t.cluster = f, cluster
			step := fleet.Step{What: "setting", Parallel: parallel, IsOnly: true}
			f.Run(ctx, step, f.Machines, t.setOne)
			o.WarnOfServices(ctx, cluster, t.placed())
			isChanged := func(m *fleet.Machine) bool { return m.State == fleet.Changed }
			if i := slices.IndexFunc(f.Machines, isChanged); i >= 0 && s.Nodes != nil {
				warnOfZones(ctx, o, cluster, f.Machines[i].Group) // all have the same nodes
			}
			return nil
		})
	})
}

func (t *setter) setOne(ctx context.Context, m *fleet.Machine, _ connect.Options) error {
	if m.Err != nil { // it is still being created
		return nil
	}
	g, err := t.cluster.SetMachine(ctx, m.Name, t.settings)
	for idle := 0; isPending(err) && idle < maxIdlePauses; idle++ {
		if d, err := t.cluster.Machines(ctx); err == nil && d.IsAdvancing() {
			idle = 0
		}
		if err = fleet.Pause(ctx, pendingPause); err == nil {
			g, err = t.cluster.SetMachine(ctx, m.Name, t.settings)
		}
	}
	if errors.Is(err, client.ErrUnfinished) { // the machine is no longer as it was
		return exit.Mark(errors.New(err.Error()), core.ErrUnknownOutcome)
	}
	if f, ok := errors.AsType[*core.Failure](err); ok && f.Code == directory.CodeNotFound {
		return core.ErrNoMachine
	}
	if err != nil {
		return err
	}
	result := settings{Machine: m.Name, MaxSize: t.settings.MaxSize}
	if t.moves {
		m.Group, result.Replicas = g, g.Replicas
	}
	var text strings.Builder
	err = result.Text(&text)
	m.State, m.Result = fleet.Changed, result
	m.Text = strings.TrimSpace(strings.TrimPrefix(text.String(), "OK machine="+m.Name))
	return err
}

// placed returns a move for each replica of the machines that were placed.
func (t *setter) placed() (moves []directory.Move) {
	for _, m := range t.fleet.Machines {
		for _, id := range m.Group.Replicas {
			if t.moves && m.State == fleet.Changed {
				moves = append(moves, directory.Move{Group: m.Group.ID, To: id})
			}
		}
	}
	return moves
}

// isPending reports whether a change was refused because another is in progress.
func isPending(err error) bool {
	f, ok := errors.AsType[*core.Failure](err)
	return ok && f.Code == directory.CodePending
}
