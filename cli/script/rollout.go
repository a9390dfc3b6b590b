package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	firstMachines  = 3               // are changed and checked before the others
	defaultObserve = 2 * time.Second // between their change and their check
	maxRechecked   = 16              // unchanged machines; more have got past an earlier check
	maxRounds      = 10              // of changing the machines that were created meanwhile
	maxPlans       = 3               // attempts at a plan whose answer is lost
)

// operation is what a rollout does to each machine. Its methods are called concurrently. running is
// the answer to scripting.EncodeScript.
type operation interface {
	// isDone reports whether a machine needs no change.
	isDone(running answer) bool
	// plan returns the report of the change, and changes nothing.
	plan(ctx context.Context, c *change, m *fleet.Machine, running answer) (answer, error)
	// apply makes the change, and returns the script that is installed.
	apply(ctx context.Context, c *change) (answer, error)
}

// undoable is an operation that a rollback undoes.
type undoable interface {
	// undo returns the flag of that rollback, and the field of a script that gives its value.
	undo() (flag, field string)
}

// rollout changes the scripts of the machines that match a pattern:
//
//  1. It plans on all machines that need the change, and ends if a plan fails.
//  2. It checks the first machines of an earlier run. It changes a few, waits, and checks them.
//  3. It changes the templates, so that further machines are created with the new script.
//  4. It changes the others.
//  5. It lists the machines again, and repeats with the new ones until none needs the change.
//
// A node compares a new machine with its template after the creation is in the directory. So a
// listing after step 3 has every machine that was created with the old script of these templates.
type rollout struct {
	operation
	fleet *fleet.Fleet

	parallel    int
	observe     time.Duration
	isPlan      bool
	skipsChecks bool // failed checks are warnings
	isRollback  bool // there are no first machines, and a failure does not stop the others
	isOfOne     bool // the machines to change must run scripts of one name
	waits       bool // for conversions
	waitLimit   time.Duration
	command     string // the command line for one machine, without flags; empty: see warnOfTemplates
	flags       string // by which advised commands reach the cluster

	isChecked bool    // the first machines have passed their check
	replaced  highest // of the values that undo the change of each machine; see undoable
}

// rolloutFlags are the flags of the commands that change scripts step by step.
func rolloutFlags() []cli.Flag {
	return []cli.Flag{fleet.ParallelFlag(), &cli.DurationFlag{
		Name: "observe", Value: defaultObserve,
		Usage: "with a pattern, the `TIME` for which the first machines run before they are checked",
	}, skipChecksFlag()}
}

func skipChecksFlag() cli.Flag {
	return &cli.BoolFlag{
		Name: "skip-checks", DisableDefaultText: true,
		Usage: "with a pattern, only warn if the invariant or the check of a machine fails",
	}
}

// parseRollout reads rolloutFlags. The error is exit.ErrUsage.
func parseRollout(c *cli.Context, o connect.Options) (r *rollout, err error) {
	r = &rollout{
		observe: c.Duration("observe"), skipsChecks: c.Bool("skip-checks"),
		flags: connect.HintSuffix(c, o),
	}
	if r.parallel, err = fleet.Parallel(c, o, fleet.DefaultParallel); err != nil {
		return nil, err
	}
	if r.observe < 0 {
		return nil, exit.Usagef("--observe must not be negative, got %v", r.observe)
	}
	return r, fleet.NeedsPattern(c, o, "observe", "skip-checks")
}

// run carries out the rollout, and reports its errors. begin returns the operation.
func (r *rollout) run(
	ctx context.Context, o connect.Options, begin func(cluster session) (operation, error),
) error {
	err := fleet.With(ctx, o, true, func(f *fleet.Fleet) error {
		r.fleet = f
		err := inSession(f.Options, func(s session) (err error) {
			r.operation, err = begin(s)
			return err
		})
		if err != nil {
			return err
		}
		defer r.warnOfTemplates(ctx)
		return r.changeAll(ctx)
	})
	if err != nil && r.operation != nil && !r.isPlan {
		r.advise(o)
	}
	return err
}

// changeAll changes the machines of the fleet, and then those that were created meanwhile.
func (r *rollout) changeAll(ctx context.Context) (err error) {
	machines := inState(r.fleet.Machines, fleet.Pending)
	for round := 0; len(machines) > 0; round++ {
		if round == maxRounds {
			return &core.Failure{Code: scripting.Outdated, Message: "machines are still being created " +
				"with another script; change their template first"}
		}
		step := fleet.Step{What: "planning", Parallel: r.parallel}
		ok := r.fleet.Run(ctx, step, machines, r.planOne)
		todo := inState(machines, fleet.Pending)
		if !r.mayGoOn(ctx, ok) || r.isPlan || len(todo) == 0 && round > 0 {
			return nil
		}
		if err := r.checkNames(todo); err != nil {
			return err
		}
		if round == 0 && len(todo) > 0 && !r.recheck(ctx) || !r.change(ctx, todo) {
			return nil
		}
		if machines, err = r.fleet.Refresh(ctx, true); err != nil {
			return fmt.Errorf("list the machines that were created meanwhile: %w", err)
		}
	}
	return nil
}

// checkNames refuses a pattern that is too wide: the versions of different scripts are unrelated.
func (r *rollout) checkNames(todo []*fleet.Machine) error {
	nameOf := func(m *fleet.Machine) any {
		running, _ := m.Result.(answer)
		return running["name"]
	}
	for _, m := range todo {
		if first := todo[0]; r.isOfOne && nameOf(m) != nameOf(first) {
			return withExitCode(&refusal{&core.Failure{Code: scripting.Refused, Message: fmt.Sprintf(
				"--to is a version of one script, but %s runs %v and %s runs %v; narrow the pattern",
				first.Name, nameOf(first), m.Name, nameOf(m))}})
		}
	}
	return nil
}

// recheck checks the machines that have the change already, if they are few enough to be the first
// ones of an earlier run. Otherwise each repetition after a failed check would change a few more.
// Their earlier problems are not known, so every problem counts.
func (r *rollout) recheck(ctx context.Context) bool {
	earlier := inState(r.fleet.Machines, fleet.Unchanged)
	if r.isRollback || len(earlier) == 0 || len(earlier) > maxRechecked {
		return true
	}
	return r.fleet.Run(ctx, fleet.Step{What: "checking the first", Parallel: r.parallel}, earlier,
		func(ctx context.Context, m *fleet.Machine, o connect.Options) error {
			running, _ := m.Result.(answer)
			return r.judge(ctx, m, o, check(ctx, o, running, health{}))
		})
}

// mayGoOn reports whether the next step may follow one that has succeeded or not.
func (r *rollout) mayGoOn(ctx context.Context, ok bool) bool {
	return ok || r.isRollback && ctx.Err() == nil
}

// change changes machines whose plans have succeeded, and reports whether the rollout may go on.
func (r *rollout) change(ctx context.Context, todo []*fleet.Machine) bool {
	others := slices.DeleteFunc(slices.Clone(todo), r.fleet.IsTemplate)
	templates := slices.DeleteFunc(todo, func(m *fleet.Machine) bool { return !r.fleet.IsTemplate(m) })
	for !r.isChecked && !r.isRollback && len(others) > 0 { // again if the first ones were dropped
		first := others[:min(firstMachines, (len(others)+1)/2)]
		others = others[len(first):]
		if !r.changeFirst(ctx, first, len(others)+len(templates) > 0) {
			return false
		}
	}
	step := fleet.Step{What: "changing the templates", Parallel: r.parallel, Stops: !r.isRollback}
	if !r.mayGoOn(ctx, r.fleet.Run(ctx, step, templates, r.applyOne)) {
		return false
	}
	step.What = "changing"
	return r.mayGoOn(ctx, r.fleet.Run(ctx, step, others, r.applyOne))
}

// changeFirst changes the first machines and checks them, after a wait if others follow.
func (r *rollout) changeFirst(ctx context.Context, first []*fleet.Machine, hasMore bool) bool {
	step := fleet.Step{What: "changing the first", Parallel: r.parallel, Stops: true}
	before := make([]health, len(first))
	if !r.fleet.Run(ctx, step, first,
		func(ctx context.Context, m *fleet.Machine, o connect.Options) (err error) {
			if before[slices.Index(first, m)], err = healthOf(ctx, o); err != nil {
				return err
			}
			return r.applyOne(ctx, m, o)
		}) {
		return false
	}
	if hasMore && fleet.Pause(ctx, r.observe) != nil {
		return false
	}
	step.What, step.Stops = "checking the first", false
	ok := r.fleet.Run(ctx, step, first,
		func(ctx context.Context, m *fleet.Machine, o connect.Options) error {
			if m.State == fleet.Dropped {
				return nil
			}
			installed, _ := m.Result.(answer)
			return r.judge(ctx, m, o, check(ctx, o, installed, before[slices.Index(first, m)]))
		})
	r.isChecked = slices.ContainsFunc(first, func(m *fleet.Machine) bool {
		return m.State != fleet.Dropped
	})
	return ok
}

// planOne leaves a machine Pending if it needs the change and its plan succeeds.
func (r *rollout) planOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.NoSession, o.JSON = true, false // a session would change the state; notes become warnings
	return withExitCode(inSession(o, func(s session) error {
		running, err := s.running(ctx)
		if err != nil {
			return err
		}
		record(m, fleet.Pending, running)
		r.addReplaced(running)
		if r.isDone(running) {
			return r.found(ctx, &change{session: s, options: o}, m, fleet.Unchanged, running)
		}
		report, err := r.planAgain(ctx, s, o, m, running)
		if err != nil {
			return r.unlessDone(ctx, &change{session: s, options: o}, m, err)
		}
		if err := invariantError(o, report); err != nil && !r.skipsChecks {
			return &refusal{&core.Failure{Code: scripting.Refused, Message: err.Error() +
				"; correct the rows, or add --skip-checks"}}
		} else if err != nil {
			quote.Fprintf(o.Err, "warning: %v\n", err)
		}
		if r.isPlan {
			m.State, m.Result = fleet.OK, report
			m.Text = quote.Sprintf("from=%v version=%v hash=%.12v steps=%v memory=%v", report["from"],
				report["version"], report["hash"], report["steps"], report["memory"])
		}
		return nil
	}))
}

// addReplaced adds the script that the change replaces on a machine, or has replaced in an earlier
// run. Without the latter, the advised rollback could take that machine back too far.
func (r *rollout) addReplaced(running answer) {
	u, ok := r.operation.(undoable)
	scripts := append([]answer{running}, running.list("history")...)
	if at := slices.IndexFunc(scripts, func(s answer) bool { return !r.isDone(s) }); ok && at >= 0 {
		_, field := u.undo()
		r.replaced.add(scripts[at].number(field))
	}
}

// planAgain repeats a plan whose answer is lost, because a client without a session does not.
func (r *rollout) planAgain(
	ctx context.Context, s session, o connect.Options, m *fleet.Machine, running answer,
) (report answer, err error) {
	for range maxPlans {
		report, err = r.plan(ctx, &change{session: s, options: o}, m, running)
		if !errors.Is(err, core.ErrUnknownOutcome) {
			return report, err
		}
	}
	return nil, exit.Mark(fmt.Errorf("the plan has no answer: %s", err.Error()), client.ErrUnavailable)
}

// applyOne changes a machine.
func (r *rollout) applyOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.JSON = false
	return withExitCode(inSession(o, func(s session) error {
		c := &change{session: s, options: o}
		installed, err := r.apply(ctx, c)
		if err != nil {
			return r.unlessDone(ctx, c, m, err)
		}
		record(m, fleet.Changed, installed)
		if err := r.judge(ctx, m, o, invariantError(o, installed)); err != nil || c.converts == 0 {
			return err
		}
		return r.awaitConversions(ctx, m, c)
	}))
}

// unlessDone returns the error of a plan or a change, unless the machine turns out to have the
// change. Its answer may have been lost, or somebody else may have made it.
func (r *rollout) unlessDone(ctx context.Context, c *change, m *fleet.Machine, err error) error {
	running, readErr := c.running(ctx)
	switch {
	case readErr != nil:
		return err
	case !r.isDone(running):
		record(m, m.State, running)
		return err
	case errors.Is(err, core.ErrUnknownOutcome):
		return r.found(ctx, c, m, fleet.Changed, running)
	}
	return r.found(ctx, c, m, fleet.Unchanged, running)
}

// found records that a machine was found to have the change, and awaits its conversions.
func (r *rollout) found(
	ctx context.Context, c *change, m *fleet.Machine, s fleet.State, running answer,
) error {
	record(m, s, running)
	if r.isPlan || len(running.list("conversions")) == 0 {
		return nil
	}
	return r.awaitConversions(ctx, m, c)
}

// awaitConversions waits for the conversions of a machine, or says that they go on.
func (r *rollout) awaitConversions(ctx context.Context, m *fleet.Machine, c *change) error {
	if r.waits {
		return unhealthy(ctx, m, c.awaitConversionsFor(ctx, r.waitLimit))
	}
	fmt.Fprintln(c.options.Err, "note: rows are converted in the background; raft-client script show "+
		"prints the progress")
	return nil
}

// judge is unhealthy for the error of a check, which may be only a warning.
func (r *rollout) judge(ctx context.Context, m *fleet.Machine, o connect.Options, err error) error {
	if err != nil && ctx.Err() == nil && r.skipsChecks {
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

// warnOfTemplates warns of templates that the pattern does not match, and that lack the change.
func (r *rollout) warnOfTemplates(ctx context.Context) {
	if r.command == "" || ctx.Err() != nil {
		return
	}
	o := r.fleet.Options
	for _, name := range r.fleet.OtherTemplates() {
		var running answer
		err := inSession(o.OfMachine(name), func(s session) (err error) {
			running, err = s.running(ctx)
			return err
		})
		has := quote.Sprintf("runs version %v", running["version"])
		switch {
		case errors.Is(err, core.ErrNoMachine), err == nil && r.isDone(running):
			continue
		case err != nil:
			has = quote.Sprintf("could not be read (%s)", exit.BodyOf(err).Message)
		}
		fmt.Fprintf(o.Err, "warning: the template %s does not match the pattern, and %s; to change it "+
			"for new machines, run: %s --on-machine %[1]s%[4]s\n", name, has, r.command, r.flags)
	}
}

// advise says how to go on after a rollout has stopped.
func (r *rollout) advise(o connect.Options) {
	changed := r.fleet.Count(fleet.Changed, fleet.Unhealthy, fleet.Unknown)
	if b, ok := r.operation.(*rollingBack); ok {
		defer b.adviseOnHistory(o, r)
	}
	switch {
	case changed == 0:
		fmt.Fprintln(o.Err, "no machine was changed")
		return
	case r.isRollback && lacksOnlyHistory(r.fleet):
	case r.fleet.Count(fleet.Unhealthy) > 0 && r.fleet.Count(fleet.Pending) > 0 && !r.skipsChecks:
		fmt.Fprintln(o.Err, "to continue, mend the unhealthy machines and repeat the command, or add "+
			"--skip-checks")
	default:
		fmt.Fprintln(o.Err, "to continue, repeat the command")
	}
	if u, ok := r.operation.(undoable); ok && r.replaced.get() > 0 {
		flag, _ := u.undo()
		fmt.Fprintf(o.Err, "to go back, run: raft-client script rollback %s %d --on-machine %s%s\n", flag,
			r.replaced.get(), quote.Shell(o.Pattern), r.flags)
	}
}

// record sets the state of a machine, and the script that it runs.
func record(m *fleet.Machine, s fleet.State, script answer) {
	result := answer{}
	for _, field := range []string{"name", "version", "hash", "index", "language"} {
		if value, ok := script[field]; ok {
			result[field] = value
		}
	}
	m.State, m.Result = s, result
	m.Text = quote.Sprintf("version=%v hash=%.12v", script["version"], script["hash"])
}

// invariantError returns an error if a report says that the invariant fails. It warns of an
// invariant that is too costly to check.
func invariantError(o connect.Options, report answer) error {
	switch outcome, _ := report["invariant"].(string); {
	case strings.HasPrefix(outcome, "fails"):
		return errors.New("the invariant " + outcome)
	case outcome != "" && outcome != "holds":
		quote.Fprintf(o.Err, "warning: the invariant %s\n", outcome)
	}
	return nil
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

// highest is the highest of the numbers that several goroutines have added.
type highest struct {
	mu sync.Mutex
	n  int64
}

func (h *highest) add(n int64) {
	h.mu.Lock()
	defer h.mu.Unlock()
	h.n = max(h.n, n)
}

func (h *highest) get() int64 {
	h.mu.Lock()
	defer h.mu.Unlock()
	return h.n
}
