package machine

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	parallelMoves = 4                      // the usual number of machines that set moves at a time
	pendingPause  = 500 * time.Millisecond // before a move is requested again that has to wait
	maxIdlePauses = 10                     // in a row while no other move advances
)

// takingPatterns adds the flags and the help for patterns to the command set.
func takingPatterns(set *cli.Command) *cli.Command {
	set.Description += "\n  tidelock machine set 'tenant-*' --max-size 64MiB   # each that matches"
	set.Flags = append(set.Flags, fleet.ParallelFlag(), &cli.StringFlag{
		Name:  args.OnMachine,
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

	before map[core.GroupID]machine // the machines whose size and limit the survey has found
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
			if s.MaxSize != nil {
				t.survey(ctx, o)
			}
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

// survey fills t.before.
func (t *setter) survey(ctx context.Context, o connect.Options) {
	census, err := t.cluster.Survey(ctx)
	if err != nil {
		quote.Fprintf(o.Err, "warning: the present sizes and limits are not known, so each machine "+
			"counts as changed: %v\n", err)
		return
	}
	t.before = map[core.GroupID]machine{}
	runs := func(core.NodeID) bool { return false } // it only decides the state
	for _, m := range machinesOf(census.Directory, census.Nodes, runs) {
		if m.applied > 0 {
			t.before[m.Group] = m
		}
	}
}

// stateOf compares a group from before the request with the settings and the replicas after it.
func (t *setter) stateOf(old *directory.Group, replicas []core.NodeID) fleet.State {
	before, isKnown := t.before[old.ID]
	if limit := t.settings.MaxSize; limit != nil && (!isKnown || before.MaxSize != *limit) ||
		t.moves && (old.IsMoving() || !slices.Equal(old.Replicas, replicas)) {
		return fleet.Changed
	}
	return fleet.Unchanged
}

// setOne sends the request even if the machine seems to have the settings, because the survey may
// be out of date.
func (t *setter) setOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	if m.Err != nil { // it is still being created
		return nil
	}
	g, err := t.cluster.SetMachine(ctx, m.Name, t.settings)
	for idle := 0; isPending(err) && idle < maxIdlePauses; idle++ {
		if d, err := t.cluster.Machines(ctx); err == nil && d.IsAdvancing() {
			idle = 0
		}
		if err = sleep.For(ctx, pendingPause); err == nil {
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
	if limit := result.MaxSize; limit != nil && *limit != 0 && t.before[m.Group.ID].Size > *limit {
		quote.Fprintf(o.Err, "warning: the state is larger than %s already, so commands that would grow "+
			"it fail with machine-full\n", maxSizeText(*limit))
	}
	m.State = t.stateOf(m.Group, g.Replicas)
	if t.moves {
		m.Group, result.Replicas = g, g.Replicas
	}
	m.Result, m.Text = result, strings.Join(result.words(), " ")
	return nil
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
