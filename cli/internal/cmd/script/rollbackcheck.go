package script

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program/progress"
	"github.com/tidelock-raft/tidelock/cli/internal/program/prose"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/transport/client"
)

// verify refuses a rollback along a way if it would pass a left-over function, leave rows that do
// not fit the last version, or break its invariant. Rows need not fit the versions in between. It
// returns the report of a plan, which may be nil unless the command only plans.
func (b *rollingBack) verify(
	ctx context.Context, c *change, running answer, way []scripting.Earlier,
) (report answer, err error) {
	if err := c.checkFunctions(running, way); err != nil {
		return nil, err
	}
	target := way[len(way)-1]
	trial := c.towards(target)
	tried, err := trial.tryRows(ctx)
	trial.meter.Clear()
	if err != nil {
		return nil, err
	}
	mends := tried["mends"] == true || len(way) > 1
	hasTypes := tried["all"] != nil
	mayMisfit := hasTypes && (mends || trial.misfits != nil)
	if b.rollout.isPlan || len(way) > 1 || tried["invariant"] == true || mayMisfit {
		data, err := scripting.EncodeRollbackPlan(way, c.skipsFunction)
		if report, err = c.command(ctx, data, err); errors.Is(err, core.ErrUnknownOutcome) &&
			!b.rollout.isPlan { // nothing has changed either way
			return nil, exit.Mark(fmt.Errorf("the check before the rollback got no answer, and nothing "+
				"has changed; try again: %s", err.Error()), client.ErrUnavailable)
		} else if err != nil {
			return nil, err
		}
	}
	if err := c.settleRollback(ctx, report, way, c.skipsFunction); err != nil {
		return nil, err
	}
	callsFunction := tried["mends"] == true && !c.skipsFunction || report.number("steps") > 0
	if hasTypes {
		c.recheck = &recheck{target: target, isMended: callsFunction}
	}
	problems := problemsOf(c, report, trial.misfits, mends && !c.skipsFunction)
	if problems == nil {
		return report, nil
	}
	message := fmt.Sprintf("version %v cannot run on this data: %s", report["version"],
		strings.Join(problems, "; "))
	if c.skipsChecks {
		c.note(message)
		return report, nil
	}
	steps := []string{
		"correct the rows by commands or by the convert of a new version",
		"or add --skip-checks to go back anyway",
	}
	if callsFunction {
		steps[1] += ", which keeps what the function writes"
		steps = slices.Insert(steps, 0, "the function rollback has run in the plan and may be the "+
			"cause; try --skip-function --plan first")
	}
	return nil, &refusal{prose.Refusal(scripting.Refused, message, steps...)}
}

// recheck is the check of the rows after a rollback. Commands go on between verify and the switch,
// and an entry cannot read a large map.
type recheck struct {
	target   scripting.Earlier
	isMended bool // a function rollback runs on the way
}

// checkAgain warns of the rows that do not fit after a rollback from a script.
func (c *change) checkAgain(ctx context.Context, from answer) error {
	replaced := earlierOf(from)
	trial := c.towards(c.recheck.target)
	defer trial.meter.Clear()
	var read int64
	for cursor, more := "", true; more; {
		data, err := scripting.EncodeTrialAfter(c.recheck.target, replaced, c.recheck.isMended, cursor)
		page, err := c.query(ctx, data, err)
		if err != nil {
			return err
		}
		trial.addMisfits(page)
		read += page.number("read")
		trial.meter.Step("checking rows again", page.number("all"), progress.Rows)
		trial.meter.Set(read)
		cursor, more = page["next"].(string)
	}
	trial.meter.Clear()
	for _, m := range trial.misfits {
		if m.isChecked {
			c.note("after the rollback, " + m.String() + "; correct the rows by commands or by the " +
				"convert of a new version")
		}
	}
	return nil
}

// earlierOf returns the source and the language of a running script.
func earlierOf(running answer) scripting.Earlier {
	return scripting.Earlier{Source: sourceOf(running), Language: uint32(running.number("language"))}
}

// towards returns a change whose queries are about a rollback to a version.
func (c *change) towards(target scripting.Earlier) *change {
	return &change{
		session: c.session, options: c.options, src: target.Source, language: target.Mark(),
		meter: progress.New(c.options.Err),
	}
}

// problemsOf returns what speaks against a rollback, and warns of the rest. The plan decides about
// the maps that it has read. For the others, found has the misfits before any function rollback.
func problemsOf(c *change, report answer, found []*misfits, mends bool) (problems []string) {
	checked, _ := report["checked"].(string)
	planned, _ := report["misfit"].(string)
	for _, m := range found {
		text, isPlanned := m.describe(1), strings.HasPrefix(planned, "rows of '"+m.collection+"'")
		if mends {
			text = "before the function rollback, " + text
		}
		switch {
		case !m.isChecked:
			c.note(text)
		case slices.Contains(strings.Fields(checked), m.collection), isPlanned && mends:
		case isPlanned: // the trial has counted all rows
			planned = text
		case mends && planned == "":
			problems = append(problems, text+"; the map is too large to be read again after it")
		case !mends:
			problems = append(problems, text)
		}
	}
	if planned != "" {
		problems = slices.Insert(problems, 0, planned)
	}
	outcome, _ := report["invariant"].(string)
	if strings.HasPrefix(outcome, "fails") && report["broken"] != true {
		problems = append(problems, "the invariant "+outcome)
	}
	delete(report, "misfit")
	delete(report, "broken")
	return problems
}

// planWay returns the report of a rollback that changes nothing.
func (b *rollingBack) planWay(
	ctx context.Context, c *change, running answer, w way,
) (report answer, err error) {
	sources, err := b.kept.sourcesOf(ctx, c.session, running, w.scripts)
	if err != nil {
		return nil, err
	}
	c.verify = func() (err error) {
		report, err = b.verify(ctx, c, running, sources)
		return err
	}
	c.language, c.leaves = uint32(running.number("language")), running.number("version")
	hasBuilds := w.own > 0 && c.language >= stepsLanguage
	if hasBuilds {
		report, err = c.run(ctx, true, func() (answer, error) { return report, nil })
	} else {
		err = c.verify()
	}
	if source, _ := running["source"].(string); err == nil && c.skipsFunction {
		c.warnOfSkippedFunction(source)
		for _, between := range sources[:len(sources)-1] {
			c.warnOfSkippedFunction(string(between.Text))
		}
	}
	if err != nil || hasBuilds && len(sources) == 1 { // run has warned
		return report, err
	}
	all := c.towards(sources[len(sources)-1])
	all.leaves, all.skipsChecks = c.leaves, c.skipsChecks
	isCompared := len(sources) > 1 && !c.skipsChecks // by checkFunctions, each with its predecessor
	all.skipsFunction = c.skipsFunction || isCompared
	err = all.warnOfLosses(ctx)
	c.notes = append(c.notes, all.notes...)
	return report, err
}

// verifier returns what precedes the first entry of a rollback.
func (b *rollingBack) verifier(
	ctx context.Context, c *change, running answer, w way,
) func() error {
	return func() error {
		sources, err := b.kept.sourcesOf(ctx, c.session, running, w.scripts)
		if err == nil {
			_, err = b.verify(ctx, c, running, sources)
		}
		return err
	}
}
