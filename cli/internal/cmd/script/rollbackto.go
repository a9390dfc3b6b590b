package script

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// rollingBack is the operation of a rollback with a target: it goes back until neither the version
// of the script nor that of its language is above the target. So it can be repeated, and leaves a
// machine alone that a push has not reached. A target that was derived from the running versions
// would move with each repetition.
type rollingBack struct {
	version, language int64
	flags             string // that name the target

	rollout *rollout
	archive *archive
	kept    *keptScripts
}

// way is the scripts that a rollback installs one after the other.
type way struct {
	scripts []answer
	own     int // how many of them the machine has in its history
}

func targetFlags() []cli.Flag {
	return []cli.Flag{&cli.Int64Flag{
		Name: "to", DefaultText: "the previous one",
		Usage: "go back until the script has this `VERSION` or a lower one; can be repeated safely",
	}, &cli.Int64Flag{
		Name: "to-language", DefaultText: "any",
		Usage: "like --to, for the `VERSION` of the language; undoes script upgrade",
	}}
}

// parseTarget reads targetFlags. Without a target, the rollback goes back one script.
func parseTarget(c *cli.Context, r *rollout) (*rollingBack, error) {
	b := &rollingBack{version: math.MaxInt64, language: math.MaxInt64}
	r.skipsFunction = c.Bool("skip-function")
	b.rollout, b.kept = r, newKeptScripts()
	for i, limit := range []*int64{&b.version, &b.language} {
		flag := targetFlags()[i].Names()[0]
		if !c.IsSet(flag) {
			continue
		}
		if *limit = c.Int64(flag); *limit < 1 {
			return nil, exit.Usagef("--%s must be positive, got %d", flag, *limit)
		}
		b.flags += fmt.Sprintf(" --%s %d", flag, *limit)
	}
	return b, nil
}

// run rolls back the machines of o.
func (b *rollingBack) run(ctx context.Context, o connect.Options) error {
	r := b.rollout
	b.archive = newArchive(o, r)
	r.isRollback, r.needsScript, r.command = true, true, "tidelock script rollback"+b.flags
	r.isOfOne = b.version != math.MaxInt64
	return r.run(ctx, o, func() (operation, error) { return b, nil })
}

func (b *rollingBack) isDone(running answer) bool {
	return b.flags != "" && running.number("version") <= b.version &&
		running.number("language") <= b.language
}

func (b *rollingBack) nothingToDo(running answer) string {
	return fmt.Sprintf("version %d is running", running.number("version"))
}

// check finds the way back and, unless the command only plans, completes the machine's history.
func (b *rollingBack) check(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) error {
	if b.flags == "" && m.Name == "" { // it has no template, and refuses by itself
		return nil
	}
	if b.rollout.fleet != nil { // a machine that is created later may need its scripts
		if err := b.kept.remember(ctx, c.session, m.Name, running); err != nil {
			return err
		}
	}
	w, err := b.findWay(ctx, c, m, running)
	if err != nil {
		return err
	}
	b.warnOfStop(ctx, c, m, running, w)
	if b.rollout.isPlan || w.own == len(w.scripts) {
		return nil
	}
	return b.extendHistory(ctx, c, running, w.scripts[w.own:])
}

func (b *rollingBack) plan(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) (answer, error) {
	if !b.rollout.isPlan { // a failure stops no other machine, so apply verifies
		return nil, nil
	}
	w, err := b.findWay(ctx, c, m, running)
	if err != nil {
		return nil, err
	}
	report, err := b.planWay(ctx, c, running, w)
	if err == nil && report["writes"] != nil {
		report["writes"], err = report.writes()
	}
	return report, withWayBack(err)
}

// failsAgain reports whether a repetition would fail on a machine as its rollback has. The error
// then has its own advice.
func failsAgain(m *fleet.Machine) bool {
	f, ok := errors.AsType[*core.Failure](m.Err)
	return ok && (f.Code == scripting.Refused || f.Code == scripting.NoHistory) ||
		functionFailure(m.Err) != nil
}

// isRepeatedInVain reports whether a repetition of a rollback would change nothing.
func isRepeatedInVain(f *fleet.Fleet) bool {
	return slices.ContainsFunc(f.Machines, failsAgain) &&
		!slices.ContainsFunc(f.Machines, func(m *fleet.Machine) bool {
			return m.State == fleet.Pending && !f.IsTemplate(m) || m.Err != nil && !failsAgain(m)
		})
}

// findWay returns the way to the target. It borrows the scripts that the history of m lacks, unless
// m is nil.
func (b *rollingBack) findWay(
	ctx context.Context, c *change, m *fleet.Machine, running answer,
) (way, error) {
	scripts := scriptsOf(running)
	own := len(scripts) - 1
	for {
		at := slices.IndexFunc(scripts, b.isDone)
		if b.flags == "" && len(scripts) > 1 {
			at = 1
		}
		if at > 0 {
			return way{scripts[1 : at+1], min(own, at)}, b.checkPushes(scripts[:at+1])
		}
		earlier, err := b.findEarlier(ctx, c, m, scripts)
		if err != nil {
			return way{}, err
		}
		scripts = append(scripts, earlier)
	}
}

// findEarlier returns the script before those of a machine, or why there is none. Pushing the
// earlier source is no way back, because that does not call the function rollback.
func (b *rollingBack) findEarlier(
	ctx context.Context, c *change, m *fleet.Machine, scripts []answer,
) (answer, error) {
	oldest := scripts[len(scripts)-1]
	version := oldest.number("version")
	none := func(advice string) error {
		message := "the machine has kept no script for" + b.flags
		if b.flags == "" {
			message = fmt.Sprintf("nothing is kept from before %v v%d sha256:%.12v", oldest["name"],
				version, oldest["hash"])
		}
		return &core.Failure{Code: scripting.NoHistory, Message: message + advice}
	}
	lacksOnlyLanguage := b.flags != "" && version <= b.version
	if m == nil || version <= 1 || lacksOnlyLanguage {
		return nil, none("")
	}
	if len(scripts) > scripting.MaxPast {
		return nil, none(fmt.Sprintf("; go back to version %d first", version))
	}
	template, err := b.rollout.templateOf(m)
	if core.IsDenied(err) {
		return nil, &core.Failure{Code: scripting.NoHistory, Message: "the machine has kept no earlier " +
			"version, and its template cannot be looked up: " + exit.BodyOf(err).Message}
	} else if err != nil {
		return nil, err
	}
	const forward = "a new version whose migrate or convert gives the data its earlier form"
	switch earlier, err := b.borrow(ctx, c, template, scripts[0]["name"], oldest); {
	case earlier != nil || err != nil:
		return earlier, err
	case template == "":
		return nil, none("; use a pattern that also matches a machine with the earlier versions, or " +
			"push " + forward)
	}
	return nil, none(fmt.Sprintf("; its template %s does not show what came before version %d; if "+
		"the template has gone back, push each version up to %[2]d to it again, in order, and repeat "+
		"this command; otherwise push %s", template, version, forward))
}

// checkPushes returns an error if a way undoes a push for the sake of the language. A push also
// changes the language, but only the target for the version may undo a push.
func (b *rollingBack) checkPushes(scripts []answer) error {
	at := len(scripts) - 1
	for i, s := range scripts[:at] {
		if b.flags != "" && s["hash"] != scripts[i+1]["hash"] && s.number("version") <= b.version {
			return &core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("--to-language %d would "+
				"also undo the push of version %d; to do that, use --to %d", b.language, s.number("version"),
				scripts[at].number("version"))}
		}
	}
	return nil
}

// apply goes back, and then checks the rows again. It also does so if the answer is lost, because
// the rollback may turn out to be done.
func (b *rollingBack) apply(ctx context.Context, c *change) (answer, error) {
	from, err := c.running(ctx)
	if err != nil {
		return nil, err
	}
	installed, err := b.goBack(ctx, c, from)
	mayBeDone := err == nil || errors.Is(err, core.ErrUnknownOutcome)
	if c.recheck == nil || !mayBeDone {
		return installed, err
	}
	if err := c.checkAgain(ctx, from); err != nil {
		c.note(fmt.Sprintf("the rows that were written during the rollback were not checked (%s); "+
			"script push --plan of this script with a higher version counts those that do not fit",
			exit.BodyOf(err).Message))
	}
	return installed, err
}

// goBack verifies the whole way, and goes back one script at a time. Each step names the script
// that it replaces.
func (b *rollingBack) goBack(
	ctx context.Context, c *change, running answer,
) (installed answer, err error) {
	for step := range scripting.MaxPast + 1 {
		if step > 0 {
			if running, err = c.running(ctx); err != nil {
				return nil, err
			}
		}
		if b.isDone(running) { // by somebody else
			return summaryOf(running), nil
		}
		w, err := b.findWay(ctx, c, nil, running)
		if err != nil && b.flags != "" {
			return nil, err
		}
		verify := func() error { return nil }
		if step == 0 && w.scripts != nil {
			verify = b.verifier(ctx, c, running, w)
		}
		installed, err = c.rollback(ctx, running, verify)
		if err != nil || len(w.scripts) <= 1 {
			return installed, withWayBack(err)
		}
	}
	return nil, &core.Failure{Code: scripting.Outdated, Message: "scripts were pushed meanwhile"}
}
