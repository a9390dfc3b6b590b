package script

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/sleep"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// stepsLanguage is the first version of the language that has plans, trials and builds.
const stepsLanguage = 7

// maxPlans is the number of attempts at a plan whose answer is lost.
const maxPlans = 3

// change is a push, an upgrade or a rollback of one machine. The machine enforces the rules of
// migrations in the entry. change does the work that is too long for an entry, and reports what the
// entry will do.
type change struct {
	session
	options connect.Options // progress and warnings are written to Err
	rollout *rollout
	machine *fleet.Machine

	// Set by operation.choose:
	next           scripting.Change
	needsPlan      bool   // the entry may do more than its trial shows
	sourceWarnings string // what tidelock check has printed about next

	keepsBuilds bool // a killed change to next has left builds; a plan continues and leaves them
	isPrepared  bool // builds may exist
	isExamined  bool // examine has succeeded

	trial    deploy.Trial  // the sum of its pages
	report   deploy.Report // of the plan; zero: there was none
	onCopy   string        // the outcome of the invariant on a copy of the state; empty: none
	warnings []string      // that are printed
	notes    []string      // the warnings for the output in JSON
	meter    *progress.Meter
}

// plan runs all checks, and changes nothing.
func (c *change) plan(ctx context.Context) (err error) {
	if err = c.examine(ctx, !c.keepsBuilds); err != nil || !c.keepsBuilds {
		c.dropBuilds(ctx)
	}
	return c.refused(ctx, err)
}

// apply makes the change. If plan has not run, it prints what the entry will do.
func (c *change) apply(ctx context.Context) (installed deploy.Installed, err error) {
	isSilent := c.isExamined || c.options.JSON
	if err = c.examine(ctx, false); err == nil {
		if !isSilent {
			c.rollout.printEffects(c.options.Err, []*change{c})
		}
		installed, err = command[deploy.Installed](ctx, c.session, c.next.Command)
	}
	if err != nil {
		c.dropBuilds(ctx)
	}
	return installed, c.refused(ctx, err)
}

// examine does all that precedes the entry. A second call only tries the rows again, and builds the
// indexes.
func (c *change) examine(ctx context.Context, isPlan bool) error {
	build := func(ctx context.Context) error { return c.build(ctx, isPlan) }
	steps := []func(context.Context) error{
		c.tryRows, c.checkServices, c.checkRows, c.guardInvariant, build, c.tryEntry, c.checkRows,
		c.warnOfLosses,
	}
	for _, step := range steps {
		err := step(ctx)
		c.meter.Clear()
		if err != nil {
			return err
		}
	}
	c.isExamined = true
	return nil
}

// tryRows tries the conversions on all rows, and compares the rows with their types.
func (c *change) tryRows(ctx context.Context) error {
	page, err := c.tryPage(ctx, "")
	for err == nil && len(page.Waits) > 0 {
		if err = c.awaitConversions(ctx, scripting.Refused, "the script stays"); err == nil {
			err = sleep.For(ctx, pollEvery)
		}
		if err == nil {
			page, err = c.tryPage(ctx, "")
		}
	}
	if err == nil && c.next.Replaces == [sha256.Size]byte{} { // the user may not read the script
		c.next.Replaces, err = parseHash(page.Replaces)
	}
	for c.trial = (deploy.Trial{}); err == nil; page, err = c.tryPage(ctx, page.Next) {
		c.trial = addPage(c.trial, page)
		if page.All > 0 {
			c.meter.Step("checking rows", page.All, progress.Rows)
			c.meter.Set(c.trial.Read)
		} else {
			c.meter.Step("trying convert", page.Total, progress.Rows)
			c.meter.Set(c.trial.Rows)
		}
		if page.Next == "" {
			break
		}
	}
	return err
}

func (c *change) tryPage(ctx context.Context, cursor string) (deploy.Trial, error) {
	return query[deploy.Trial](ctx, c.session, func() ([]byte, error) { return c.next.Trial(cursor) })
}

// addPage returns a page with the counts, writes and misfits of the earlier ones added.
func addPage(earlier, page deploy.Trial) deploy.Trial {
	page.Rows, page.Read = earlier.Rows+page.Rows, earlier.Read+page.Read
	earlier.Writes.Add(page.Writes...)
	page.Writes, page.Misfits = earlier.Writes, addMisfits(earlier.Misfits, page.Misfits)
	return page
}

// tryEntry sets the report, if the change has a plan that anybody needs.
func (c *change) tryEntry(ctx context.Context) (err error) {
	r := c.rollout
	isNeeded := r.isPlan || r.fleet != nil || c.needsPlan || c.trial.Migrates
	hasPlan := c.next.Text != nil && (c.next.Language >= stepsLanguage || c.next.IsRollback)
	if c.isExamined || !isNeeded || !hasPlan && !r.isPlan {
		return nil
	}
	if c.report, err = c.askPlan(ctx); err != nil {
		return err
	}
	c.report.Writes.Add(c.trial.Writes...)
	c.report.Invariant = c.settled(c.report.Invariant)
	if err := c.judgeInvariant(c.report.Invariant); err != nil {
		return refuse("%v; correct the rows, or add --skip-checks", err)
	}
	return nil
}

// askPlan repeats a plan whose answer is lost, because a client without a session does not.
func (c *change) askPlan(ctx context.Context) (report deploy.Report, err error) {
	for range maxPlans {
		report, err = command[deploy.Report](ctx, c.session, c.next.Plan)
		if !errors.Is(err, core.ErrUnknownOutcome) {
			return report, err
		}
	}
	return report, exit.Mark(fmt.Errorf("the script was not changed, because its check got no answer "+
		"(%s); try again", err.Error()), client.ErrUnavailable)
}

// refused returns the error of a push or an upgrade, if any, as a refusal with its remedy.
func (c *change) refused(ctx context.Context, err error) error {
	if err == nil || c.next.IsRollback {
		return err
	}
	return &refusal{c.withRemedy(ctx, c.next.Source, err)}
}
