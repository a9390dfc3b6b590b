package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/directory"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

const (
	maxRounds  = 10 // of changing the machines that were created meanwhile
	maxLeftOut = 10 // machines that advice names
	maxPlans   = 3  // attempts at a plan whose answer is lost
)

// operation is what a rollout does to each machine. Its methods are called concurrently. running is
// the answer to scripting.EncodeScript, or nil; see manner.needsScript.
type operation interface {
	// isDone reports whether a machine needs no change.
	isDone(running answer) bool
	// check returns an error if the machine must not get the change. It comes before plan and apply,
	// whether the machine is named or matches a pattern, and does not run migrate.
	check(ctx context.Context, c *change, m *fleet.Machine, running answer) error
	// plan returns the report of the change, and changes nothing. c has passed check.
	plan(ctx context.Context, c *change, m *fleet.Machine, running answer) (answer, error)
	// apply makes the change, and returns the script that is installed.
	apply(ctx context.Context, c *change) (answer, error)
	// nothingToDo says why a machine that is named needs no change.
	nothingToDo(running answer) string
}

// undoable is an operation that a rollback undoes.
type undoable interface {
	// undo returns the flag of that rollback, and the field of a script that gives its value.
	undo() (flag, field string)
}

// manner is what differs between a change by name and one by pattern, apart from the form of the
// output. Programs depend on these rights and exit codes. The zero value is the manner by name.
type manner struct {
	plansFirst     bool // the plans of all machines precede the first change
	repeatsPlans   bool // a plan whose answer is lost is made again
	needsScript    bool // a user who may not read the script is refused; otherwise running is nil
	needsInvariant bool // an invariant that fails for any reason is an error, and not a warning
	isRepeatable   bool // a machine that has the change is unchanged; otherwise it may refuse
	keepsNames     bool // every machine keeps the name of its script; otherwise only a template
}

func mannerOf(o connect.Options) manner {
	if o.Pattern == "" {
		return manner{}
	}
	return manner{
		plansFirst: true, repeatsPlans: true, needsScript: true, needsInvariant: true,
		isRepeatable: true, keepsNames: true,
	}
}

// rollout is the driver of every push, upgrade and rollback. It calls examine for each machine, and
// then install. For the machines that match a pattern:
//
//  1. It plans on all machines that need the change, and ends if a plan fails.
//  2. It passes the gate, and checks the machines that an earlier run has changed.
//  3. It changes the others in waves, and checks all changed machines after each; see waves.go. The
//     last wave has the templates, so that further machines are created with the new script.
//  4. It lists the machines again, and repeats with the new ones until none needs the change.
//
// A node compares a new machine with its template after the creation is in the directory. So a
// listing after step 3 has every machine that was created with the old script of these templates.
type rollout struct {
	operation
	manner
	watch
	fleet     *fleet.Fleet                         // nil for a machine that is named
	directory func() (*directory.Directory, error) // of the cluster; the user may lack the right

	parallel      int
	observe       time.Duration
	except        []string // names and patterns of machines to leave out
	isPlan        bool
	skipsChecks   bool // failed checks are warnings
	skipsFunction bool // the function rollback is not called
	isRollback    bool // there are no waves, and a failure stops only the templates
	isOfOne       bool // the machines to change must run scripts of one name
	waits         bool // for conversions
	waitLimit     time.Duration
	command       string // the command line for one machine, without flags; empty: see warnOfTemplates
	flags         string // by which advised commands reach the cluster

	origins origins

	planned totalWrites // of the plans of this round
}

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
		Usage: "only warn if a check fails, and do not check the invariant of a large machine",
	}
}

// parseRollout reads rolloutFlags. The error is exit.ErrUsage.
func parseRollout(c *cli.Context, o connect.Options) (r *rollout, err error) {
	r = &rollout{
		observe: c.Duration("observe"), skipsChecks: c.Bool("skip-checks"),
		flags: connect.HintSuffix(c, o), manner: mannerOf(o),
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
	if r.isPlan {
		r.planned.print(o)
	} else if err != nil && r.operation != nil {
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
		c, m := r.newChange(s, o), &fleet.Machine{Name: o.OnMachine}
		result, err := r.examine(ctx, c, m)
		if err == nil && m.State == fleet.OK {
			err = r.passGate(ctx, o)
		}
		switch {
		case err != nil:
			return err
		case m.State == fleet.OK:
			return printReport(o, c.withNotes(result))
		case m.State == fleet.Unchanged:
			fmt.Fprintln(o.Err, "nothing to do:", r.nothingToDo(result))
			return r.printInstalled(o, summaryOf(result))
		}
		if result, err = r.install(ctx, c, m); err != nil {
			return err
		}
		if !o.JSON { // which has the outcome
			c.noteInvariant(result)
		}
		if c.converts > 0 && r.waits {
			if err := c.awaitConversionsFor(ctx, r.waitLimit); err != nil {
				return err
			}
		} else if c.converts > 0 {
			fmt.Fprintf(o.Err, "rows to convert in the background: %d; tidelock script show prints "+
				"the progress\n", c.converts)
		}
		return r.printInstalled(o, c.withNotes(result))
	})
}

func (r *rollout) printInstalled(o connect.Options, installed answer) error {
	if u, ok := r.operation.(*upgrading); ok {
		return printUpgraded(o, installed, u.language)
	}
	return printInstalled(o, installed)
}

// passGate calls the gate of a push whose plans have succeeded.
func (r *rollout) passGate(ctx context.Context, o connect.Options) error {
	if p, ok := r.operation.(*pushing); ok {
		return p.gate(ctx, o)
	}
	return nil
}

// newChange returns the change of the machine of o.
func (r *rollout) newChange(s session, o connect.Options) *change {
	return &change{session: s, options: o, skipsChecks: r.skipsChecks, skipsFunction: r.skipsFunction}
}

// examine checks the change of a machine and, if the rollout plans, tries it. It leaves the machine
// in one of these states:
//
//   - Unchanged, if it needs no change. The result is the running script.
//   - OK, if the rollout only plans. The result is the report.
//   - Pending, if it may get the change.
func (r *rollout) examine(ctx context.Context, c *change, m *fleet.Machine) (answer, error) {
	running, err := c.running(ctx)
	if _, isAnswer := errors.AsType[*core.Failure](err); err != nil &&
		(r.needsScript || !isAnswer && !core.IsDenied(err)) {
		return nil, err
	}
	record(m, fleet.Pending, running)
	r.addOrigin(m, running)
	if p, ok := r.operation.(*pushing); ok { // also if the machine needs no change
		p.warnOfPast(ctx, c, m, running)
	}
	if r.isDone(running) {
		m.State = fleet.Unchanged
		return running, nil
	}
	if err := r.check(ctx, c, m, running); err != nil || !r.isPlan && !r.plansFirst {
		return nil, err
	}
	report, err := r.planAgain(ctx, c, m, running)
	if err != nil {
		return nil, err
	}
	c.settleInvariant(report, r.isPlan || c.mayWrite(report)) // programs read the field of a plan
	if err := r.invariantError(c, report); err != nil && !r.skipsChecks && !r.isRollback {
		return nil, &refusal{&core.Failure{Code: scripting.Refused, Message: err.Error() +
			"; correct the rows, or add --skip-checks"}}
	} else if err != nil {
		c.warn(err.Error())
	}
	r.planned.add(report.planned(), c.risks...)
	if r.isPlan {
		m.State = fleet.OK
	} else if changesRows(report.planned()) {
		m.Result.(answer)["writes"] = report.planned()
	}
	return report, nil
}

// install changes a machine that examine has left Pending, and returns the script that it runs.
func (r *rollout) install(ctx context.Context, c *change, m *fleet.Machine) (answer, error) {
	c.isPlanned = r.plansFirst && !r.isRollback
	installed, err := r.apply(ctx, c)
	if err != nil {
		return nil, err
	}
	record(m, fleet.Changed, installed)
	// The entry has a doubt only if migrate has written. A plan has reported that already.
	c.settleInvariant(installed, !c.isPlanned)
	if installed["invariant"] == "holds" {
		delete(installed, "invariant")
	}
	return installed, r.judge(ctx, m, c.options, r.invariantError(c, installed))
}

// changeAll changes the machines of the fleet, and then those that were created meanwhile.
func (r *rollout) changeAll(ctx context.Context) (err error) {
	machines := inState(r.fleet.Machines, fleet.Pending)
	for round := 0; len(machines) > 0; round++ {
		if round == maxRounds {
			return &core.Failure{Code: scripting.Outdated, Message: "new machines keep being " +
				"created with another script; change their template first, and then repeat this command"}
		}
		r.planned = totalWrites{}
		step := fleet.Step{What: "planning", Parallel: r.parallel}
		ok := r.fleet.Run(ctx, step, machines, r.planOne)
		todo := inState(machines, fleet.Pending)
		if !r.mayGoOn(ctx, ok) || len(todo) == 0 && round > 0 {
			return nil
		}
		if err := r.passGate(ctx, r.fleet.Options); err != nil || r.isPlan {
			return withExitCode(err)
		}
		if err := r.checkNames(todo); err != nil {
			return err
		}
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

// mayGoOn reports whether the next step may follow one that has succeeded or not.
func (r *rollout) mayGoOn(ctx context.Context, ok bool) bool {
	return ok || r.isRollback && ctx.Err() == nil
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
	r.fleet.Run(ctx, step, others, r.applyOne)
	if len(templates) > 0 && len(r.failing()) > 0 {
		return false, nil
	}
	step.What = "changing the templates"
	return r.mayGoOn(ctx, r.fleet.Run(ctx, step, templates, r.applyOne)), nil
}

// planOne is examine for a machine of the fleet.
func (r *rollout) planOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.NoSession, o.JSON = true, false // a session would change the state; notes become warnings
	return withExitCode(inSession(o, func(s session) error {
		result, err := r.examine(ctx, r.newChange(s, o), m)
		switch {
		case err != nil && m.Result != nil:
			return r.unlessDone(ctx, r.newChange(s, o), m, err)
		case m.State == fleet.Unchanged:
			return r.found(ctx, r.newChange(s, o), m, fleet.Unchanged, result)
		case m.State == fleet.OK:
			m.Result = result
			m.Text = quote.Sprintf("from=%v version=%v hash=%.12v steps=%v memory=%v", result["from"],
				result["version"], result["hash"], result["steps"], result["memory"])
		}
		return err
	}))
}

// planAgain repeats a plan whose answer is lost, because a client without a session does not.
func (r *rollout) planAgain(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) (report answer, err error) {
	checked := *c
	for range maxPlans {
		*c = checked
		report, err = r.plan(ctx, c, m, running)
		if !r.repeatsPlans || !errors.Is(err, core.ErrUnknownOutcome) {
			return report, err
		}
	}
	return nil, exit.Mark(fmt.Errorf("the script was not changed, because its check got no answer "+
		"(%s); try again", err.Error()), client.ErrUnavailable)
}

// applyOne is install for a machine of the fleet.
func (r *rollout) applyOne(ctx context.Context, m *fleet.Machine, o connect.Options) error {
	o.JSON = false
	return withExitCode(inSession(o, func(s session) error {
		c := r.newChange(s, o)
		installed, err := r.install(ctx, c, m)
		switch {
		case installed == nil:
			return r.unlessDone(ctx, c, m, err)
		case err != nil || c.converts == 0:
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
	fmt.Fprintln(c.options.Err, "note: rows are converted in the background; tidelock script show "+
		"prints the progress")
	return nil
}

// judge is unhealthy for the error of a check, which may be only a warning.
func (r *rollout) judge(ctx context.Context, m *fleet.Machine, o connect.Options, err error) error {
	if err != nil && ctx.Err() == nil && (r.skipsChecks || r.isRollback) {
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
	case r.isRollback && isRepeatedInVain(r.fleet):
	case r.fleet.Count(fleet.Pending, fleet.Failed, fleet.Unknown) == 0 && len(r.failing()) > 0:
	case r.fleet.Count(fleet.Unhealthy) > 0 && !r.skipsChecks && !r.isRollback:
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
	case r.isRollback:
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

// record sets the state of a machine, and the script that it runs.
func record(m *fleet.Machine, s fleet.State, script answer) {
	result := answer{}
	if before, _ := m.Result.(answer); before["writes"] != nil { // of the plan
		result["writes"] = before["writes"]
	}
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
func (r *rollout) invariantError(c *change, report answer) error {
	switch outcome, _ := report["invariant"].(string); {
	case !r.needsInvariant: // the output has the outcome
	case strings.HasPrefix(outcome, "fails"):
		return errors.New("the invariant " + outcome)
	default:
		c.noteInvariant(report)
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
