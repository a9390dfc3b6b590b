package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/transport/api/diagnose"
)

// maxRounds limits the rounds of changing the machines that were created meanwhile.
const maxRounds = 10

// operation is what a rollout does to each machine. Its methods are called concurrently.
type operation interface {
	// isDone reports whether a machine that runs a script needs no change.
	isDone(deploy.Kept) bool
	// nothingToDo says why, for a machine that is named.
	nothingToDo(deploy.Kept) string
	// choose sets c.next, or returns why the machine must not get the change. running is nil if the
	// user pushes by name, and may not read the script.
	choose(ctx context.Context, c *change, running *deploy.Running) error
}

// undoable is an operation that a rollback undoes.
type undoable interface {
	// undo returns the flag and the value by which that rollback goes back to a script.
	undo(deploy.Kept) (flag string, value int)
}

// rollout is the driver of every push, upgrade and rollback. It calls examine for each machine, and
// then install. For the machines that match a pattern:
//
//  1. It plans on all machines that need the change, and ends if a plan fails.
//  2. It prints what the plans have found, and checks the machines that an earlier run has changed.
//  3. It changes the others in waves, and checks all changed machines after each; see waves.go. The
//     last wave has the templates, so that further machines are created with the new script.
//  4. It lists the machines again, and repeats with the new ones until none needs the change.
//
// A node compares a new machine with its template after the creation is in the directory. So a
// listing after step 3 has every machine that was created with the old script of these templates.
//
// Programs depend on the rights and exit codes that differ with a pattern. The user must be allowed
// to read the scripts, a machine that has the change is no error, no machine changes the name of
// its script, and an invariant that fails for any reason refuses a push.
type rollout struct {
	operation
	watch
	fleet     *fleet.Fleet                         // nil for a machine that is named
	directory func() (*directory.Directory, error) // of the cluster; the user may lack the right
	nodes     func() ([]diagnose.Node, error)      // asked at most once

	parallel    int
	observe     time.Duration
	except      []string // names and patterns of machines to leave out
	isPlan      bool
	skipsChecks bool          // failed checks of the client are warnings
	isRollback  bool          // there are no waves, and a failed entry stops only the templates
	isOfOne     bool          // the machines to change must run scripts of one name
	waits       bool          // for conversions after the change
	waitLimit   time.Duration // of each wait for conversions; zero: none
	command     string        // for one machine, without flags; empty: see warnOfTemplates
	flags       string        // by which advised commands reach the cluster

	mu      sync.Mutex // guards the maps while machines are examined
	origins map[*fleet.Machine]origin
	changes map[*fleet.Machine]*change // whose plans have succeeded
}

// onlyWarns reports whether a machine that turns out unhealthy lets the rollout go on.
func (r *rollout) onlyWarns() bool { return r.skipsChecks || r.isRollback }

// rolloutFlags are the flags of the commands that change scripts step by step.
func rolloutFlags() []cli.Flag {
	return []cli.Flag{fleet.ParallelFlag(), &cli.DurationFlag{
		Name: "observe", Value: defaultObserve,
		Usage: "with a pattern, the `TIME` for which the first machines run before they are checked",
	}, skipChecksFlag(), fleet.ExceptFlag()}
}

func skipChecksFlag() cli.Flag {
	return &cli.BoolFlag{
		Name: "skip-checks", DisableDefaultText: true,
		Usage: "only warn of bad health or a failed invariant; the rules of migrations still hold",
	}
}

// parseRollout reads rolloutFlags. The error is exit.ErrUsage.
func parseRollout(c *cli.Context, o connect.Options) (r *rollout, err error) {
	r = &rollout{
		observe: c.Duration("observe"), skipsChecks: c.Bool("skip-checks"),
		flags: connect.HintSuffix(c, o), isPlan: c.Bool("plan"), waitLimit: o.WaitLimit(c),
	}
	if r.parallel, err = fleet.Parallel(c, o, fleet.DefaultParallel); err != nil {
		return nil, err
	}
	if r.except, err = fleet.Except(c, o); err != nil {
		return nil, err
	}
	if r.observe < 0 {
		return nil, exit.Usagef("--observe must not be negative, got %v", r.observe)
	}
	return r, fleet.NeedsPattern(c, o, "observe")
}

// run carries out the rollout, and reports its errors. begin returns the operation.
func (r *rollout) run(
	ctx context.Context, o connect.Options, begin func() (operation, error),
) error {
	r.origins, r.changes = map[*fleet.Machine]origin{}, map[*fleet.Machine]*change{}
	all := o
	all.Target = ""
	r.nodes = fleet.Once(func() ([]diagnose.Node, error) { return all.AskAll(ctx) })
	if o.Pattern == "" {
		return r.runByName(ctx, o, begin)
	}
	err := fleet.With(ctx, o, true, func(f *fleet.Fleet) (err error) {
		r.fleet = f
		r.directory = func() (*directory.Directory, error) { return f.Directory, nil }
		if err := f.LeaveOut(r.except); err != nil {
			return err
		}
		if r.operation, err = begin(); err != nil {
			return err
		}
		defer r.warnOfTemplates(ctx)
		if err = r.changeAll(ctx); err == nil && ctx.Err() == nil && len(r.failing()) == 0 {
			r.warnOfGaps()
		}
		return err
	})
	switch {
	case r.operation == nil:
	case r.isPlan && !o.JSON: // which has the plan of each machine
		r.printEffects(o.Out, r.planned(r.fleet.Machines))
	case !r.isPlan && err != nil:
		r.advise(o)
	}
	return err
}

// runByName is run for the machine of o.
func (r *rollout) runByName(
	ctx context.Context, o connect.Options, begin func() (operation, error),
) error {
	o.NoSession = o.NoSession || r.isPlan // a session would change the state
	r.directory = fleet.Once(func() (*directory.Directory, error) { return fleet.List(ctx, o) })
	return withSession(o, func(s session) (err error) {
		if r.operation, err = begin(); err != nil {
			return err
		}
		c := r.newChange(s, o, &fleet.Machine{Name: o.OnMachine})
		_, isUpgrade := r.operation.(*upgrading)
		switch running, err := r.examine(ctx, c); {
		case err != nil:
			return err
		case c.machine.State == fleet.OK:
			return c.printReport()
		case c.machine.State == fleet.Unchanged:
			fmt.Fprintln(o.Err, "nothing to do:", r.nothingToDo(running.Kept))
			return resultOf(running).print(o, isUpgrade)
		}
		installed, err := r.install(ctx, c)
		if err == nil {
			err = c.finish(ctx, c.trial.Rows > 0)
		}
		if err != nil {
			return err
		}
		return installed.print(o, isUpgrade)
	})
}

func (r *rollout) newChange(s session, o connect.Options, m *fleet.Machine) *change {
	return &change{session: s, options: o, rollout: r, machine: m, meter: progress.New(o.Err)}
}

// examine chooses the change of a machine and, if the rollout plans, tries it. It returns the
// running script, and leaves the machine in one of these states:
//
//   - Unchanged, if it needs no change.
//   - OK, if the rollout only plans.
//   - Pending, if it may get the change.
func (r *rollout) examine(ctx context.Context, c *change) (*deploy.Running, error) {
	running, err := c.running(ctx)
	_, isAnswer := errors.AsType[*core.Failure](err)
	if err == nil {
		record(c.machine, fleet.Pending, resultOf(running))
		r.addOrigin(c.machine, running)
		if r.isDone(running.Kept) {
			c.machine.State = fleet.Unchanged
			return running, nil
		}
		c.next.Replaces, err = parseHash(running.Hash)
	} else if _, isPush := r.operation.(*pushing); isPush && r.fleet == nil &&
		(isAnswer || core.IsDenied(err)) {
		err = nil
	}
	if err == nil {
		err = r.choose(ctx, c, running)
	}
	if err != nil || !r.isPlan && r.fleet == nil {
		return running, err
	}
	c.keepsBuilds = r.fleet != nil && len(running.Builds) > 0 &&
		running.Builds[0].Target == hashOf(c.next.Source)
	if err = c.plan(ctx); err == nil && r.isPlan {
		c.machine.State = fleet.OK
	}
	return running, err
}

// install changes a machine that examine has left Pending, and returns the script that it runs.
func (r *rollout) install(ctx context.Context, c *change) (result, error) {
	installed, err := c.apply(ctx)
	if err != nil {
		return result{}, err
	}
	if installed.Invariant = c.settled(installed.Invariant); !c.isDoubt(installed.Invariant) {
		installed.Invariant = ""
	}
	done := c.withPlan(result{Installed: installed})
	if c.next.IsUpgrade {
		done.Language = c.next.Language
	}
	record(c.machine, fleet.Changed, done)
	return done, unhealthy(ctx, c.machine, c.judgeInvariant(installed.Invariant))
}

// finish waits for the conversions of a machine that has the change, or says that they go on.
func (c *change) finish(ctx context.Context, isConverting bool) error {
	switch {
	case c.rollout.waits:
		return c.awaitConversions(ctx, scripting.Error, "the script is installed")
	case isConverting:
		fmt.Fprintln(c.options.Err, "note: rows are converted in the background; tidelock script show "+
			"prints the progress")
	}
	return nil
}

// planned returns the changes of the machines whose plans have succeeded.
func (r *rollout) planned(machines []*fleet.Machine) (all []*change) {
	for _, m := range machines {
		if c := r.changes[m]; c != nil {
			all = append(all, c)
		}
	}
	return all
}

// changeAll changes the machines of the fleet, and then those that were created meanwhile.
func (r *rollout) changeAll(ctx context.Context) (err error) {
	machines := inState(r.fleet.Machines, fleet.Pending)
	for round := 0; len(machines) > 0; round++ {
		if round == maxRounds {
			return &core.Failure{Code: scripting.Outdated, Message: "new machines keep being " +
				"created with another script; change their template first, and then repeat this command"}
		}
		step := fleet.Step{What: "planning", Parallel: r.parallel}
		ok := r.fleet.Run(ctx, step, machines, r.planOne)
		todo := inState(machines, fleet.Pending)
		if !ok || r.isPlan || len(todo) == 0 && round > 0 {
			return nil
		}
		if err := r.checkNames(todo); err != nil {
			return err
		}
		r.printEffects(r.fleet.Options.Err, r.planned(todo))
		if round == 0 && !r.isRollback {
			if ok, err := r.watchEarlier(ctx, todo); !ok {
				return err
			}
		}
		if ok, err := r.change(ctx, todo); !ok {
			return err
		}
		if machines, err = r.fleet.Refresh(ctx, true); err != nil {
			return fmt.Errorf("list the machines that were created meanwhile: %w", err)
		}
	}
	return nil
}

// checkNames refuses a pattern that is too wide: the versions of different scripts are unrelated.
func (r *rollout) checkNames(todo []*fleet.Machine) error {
	nameOf := func(m *fleet.Machine) string { return m.Result.(result).Name }
	for _, m := range todo {
		if first := todo[0]; r.isOfOne && nameOf(m) != nameOf(first) {
			return withExitCode(refuse("--to is a version of one script, but %s runs %s and %s runs %s; "+
				"narrow the pattern", first.Name, nameOf(first), m.Name, nameOf(m)))
		}
	}
	return nil
}

// change changes machines whose plans have succeeded, and reports whether the rollout may go on.
func (r *rollout) change(ctx context.Context, todo []*fleet.Machine) (ok bool, err error) {
	others := slices.DeleteFunc(slices.Clone(todo), r.fleet.IsTemplate)
	templates := slices.DeleteFunc(todo, func(m *fleet.Machine) bool { return !r.fleet.IsTemplate(m) })
	if !r.isRollback {
		return r.changeInWaves(ctx, templates, others)
	}
	// A tenant takes earlier versions from its template, which forgets those that it rolls back.
	step := fleet.Step{What: "changing", Parallel: r.parallel}
	if !r.fleet.Run(ctx, step, others, r.applyOne) {
		return false, nil
	}
	step.What = "changing the templates"
	return r.fleet.Run(ctx, step, templates, r.applyOne), nil
}

// planOne is examine for a machine of the fleet.
func (r *rollout) planOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.NoSession, o.JSON = true, false // a session would change the state; notes become warnings
	return withExitCode(inSession(o, func(s session) error {
		c := r.newChange(s, o, m)
		switch running, err := r.examine(ctx, c); {
		case err != nil && running != nil:
			return r.unlessDone(ctx, c, err)
		case err != nil:
			return err
		case m.State == fleet.Unchanged:
			return r.found(ctx, c, fleet.Unchanged, running)
		case m.State == fleet.OK:
			m.Result, m.Text = c.report, quote.Sprintf("from=%d version=%d hash=%.12s steps=%d memory=%d",
				c.report.From, c.report.Version, c.report.Hash, c.report.Steps, c.report.Memory)
		default:
			m.Result = c.withPlan(resultOf(running))
		}
		r.mu.Lock()
		defer r.mu.Unlock()
		r.changes[m] = c
		return nil
	}))
}

// applyOne is install for a machine of the fleet.
func (r *rollout) applyOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.JSON = false
	return withExitCode(inSession(o, func(s session) error {
		c := r.changes[m]
		c.session, c.options, c.meter = s, o, progress.New(o.Err)
		if _, err := r.install(ctx, c); m.State == fleet.Pending {
			return r.unlessDone(ctx, c, err)
		} else if err != nil {
			return err
		}
		return unhealthy(ctx, m, c.finish(ctx, c.trial.Rows > 0))
	}))
}

// unlessDone returns the error of a plan or a change, unless the machine turns out to have the
// change. Its answer may have been lost, or somebody else may have made it.
func (r *rollout) unlessDone(ctx context.Context, c *change, err error) error {
	running, readErr := c.running(ctx)
	switch {
	case readErr != nil:
		return err
	case !r.isDone(running.Kept):
		record(c.machine, c.machine.State, resultOf(running))
		return err
	case errors.Is(err, core.ErrUnknownOutcome):
		return r.found(ctx, c, fleet.Changed, running)
	}
	return r.found(ctx, c, fleet.Unchanged, running)
}

// found records that a machine was found to have the change, and awaits its conversions.
func (r *rollout) found(
	ctx context.Context, c *change, s fleet.State, running *deploy.Running,
) error {
	record(c.machine, s, c.withPlan(resultOf(running)))
	if r.isPlan || len(running.Conversions) == 0 {
		return nil
	}
	return unhealthy(ctx, c.machine, c.finish(ctx, true))
}

// judge is unhealthy for the error of a check, which may be only a warning.
func (r *rollout) judge(ctx context.Context, m *fleet.Machine, o connect.Options, err error) error {
	if err != nil && ctx.Err() == nil && r.onlyWarns() {
		quote.Fprintf(o.Err, "warning: %v\n", err)
		return nil
	}
	return unhealthy(ctx, m, err)
}

// unhealthy returns the error for a machine that has the change, and sets its state. After an
// interrupt, an error says nothing about the machine.
func unhealthy(ctx context.Context, m *fleet.Machine, err error) error {
	if err == nil || ctx.Err() != nil {
		return nil
	}
	m.State = fleet.Unhealthy
	return exit.Mark(errors.New(exit.BodyOf(err).Message), exit.ErrUnhealthy)
}

// record sets the state of a machine, and the script that it runs.
func record(m *fleet.Machine, s fleet.State, r result) {
	m.State, m.Result, m.Text = s, r, quote.Sprintf("version=%d hash=%.12s", r.Version, r.Hash)
}

// inState returns the machines that are in a state.
func inState(machines []*fleet.Machine, s fleet.State) []*fleet.Machine {
	return slices.DeleteFunc(slices.Clone(machines), func(m *fleet.Machine) bool {
		return m.State != s
	})
}

// withExitCode gives a refusal the exit code that it has for a single machine.
func withExitCode(err error) error {
	if isRefusal(err) {
		return exit.WithCode(err, exit.Refused)
	}
	return err
}
