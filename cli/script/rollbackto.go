package script

import (
	"context"
	"errors"
	"fmt"
	"math"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/fleet"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// rollingBack is the operation of a rollback with a target: it goes back until neither the version
// of the script nor that of its language is above the target. So it can be repeated, and leaves a
// machine alone that a push has not reached. A target that was derived from the running versions
// would move with each repetition.
type rollingBack struct {
	version, language int64
	skips             bool   // the function rollback
	flags             string // that name the target

	newest highest // of the versions that the plans have found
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
func parseTarget(c *cli.Context) (*rollingBack, error) {
	b := &rollingBack{version: math.MaxInt64, language: math.MaxInt64, skips: c.Bool("skip-function")}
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
func (b *rollingBack) run(ctx context.Context, o connect.Options, r *rollout) error {
	r.isRollback, r.needsScript, r.command = true, true, "raft-client script rollback"+b.flags
	r.isOfOne = b.version != math.MaxInt64
	return r.run(ctx, o, func(session) (operation, error) { return b, nil })
}

func (b *rollingBack) isDone(running answer) bool {
	return b.flags != "" && running.number("version") <= b.version &&
		running.number("language") <= b.language
}

func (b *rollingBack) nothingToDo(running answer) string {
	return fmt.Sprintf("version %d is running", running.number("version"))
}

func (b *rollingBack) check(_ context.Context, _ *change, _ *fleet.Machine, running answer) error {
	b.newest.add(running.number("version"))
	if b.flags == "" {
		return nil
	}
	return b.checkHistory(running)
}

func (b *rollingBack) plan(context.Context, *change, *fleet.Machine, answer) (answer, error) {
	return nil, nil
}

// lacksHistory reports whether a machine has failed because it has no script to go back to.
func lacksHistory(m *fleet.Machine) bool {
	f, ok := errors.AsType[*core.Failure](m.Err)
	return ok && f.Code == scripting.NoHistory
}

// lacksOnlyHistory reports whether a repetition of a rollback would change nothing.
func lacksOnlyHistory(f *fleet.Fleet) bool {
	return slices.ContainsFunc(f.Machines, lacksHistory) &&
		!slices.ContainsFunc(f.Machines, func(m *fleet.Machine) bool {
			return m.State == fleet.Pending || m.Err != nil && !lacksHistory(m)
		})
}

// adviseOnHistory says what to do about the machines that have no script to go back to. They
// refuse a lower version, and a push never lowers the version of the language.
func (b *rollingBack) adviseOnHistory(o connect.Options, r *rollout) {
	switch {
	case !slices.ContainsFunc(r.fleet.Machines, lacksHistory):
	case b.version == math.MaxInt64:
		fmt.Fprintln(o.Err, "the machines with no_history keep their version of the language")
	default:
		fmt.Fprintf(o.Err, "the machines with no_history cannot go back; to run the earlier source on "+
			"all, set its version to %d, and run: raft-client script push FILE --on-machine %s%s\n",
			b.newest.get()+1, quote.Shell(o.Pattern), r.flags)
	}
}

// checkHistory returns an error unless a machine has kept a script that meets the target. A
// push also changes the language, but only the target for the version may undo a push.
func (b *rollingBack) checkHistory(running answer) error {
	scripts := append([]answer{running}, running.list("history")...)
	at := slices.IndexFunc(scripts, b.isDone)
	if at < 0 {
		message := "the machine has kept no script for" + b.flags
		if version := running.number("version"); version > b.version {
			message += fmt.Sprintf("; push the earlier source with a version above %d", version)
		}
		return &core.Failure{Code: scripting.NoHistory, Message: message}
	}
	for i, s := range scripts[:at] {
		if s["hash"] != scripts[i+1]["hash"] && s.number("version") <= b.version {
			return &core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("--to-language %d would "+
				"also undo the push of version %d; to do that, use --to %d", b.language, s.number("version"),
				scripts[at].number("version"))}
		}
	}
	return nil
}

// apply goes back one script at a time. Each step names the script that it replaces.
func (b *rollingBack) apply(ctx context.Context, c *change) (installed answer, err error) {
	for range scripting.MaxPast + 1 {
		running, err := c.running(ctx)
		if err != nil {
			return nil, err
		}
		if b.flags == "" {
			return c.rollback(ctx, running, b.skips)
		}
		if b.isDone(running) { // by somebody else
			return summaryOf(running), nil
		}
		if err := b.checkHistory(running); err != nil {
			return nil, err
		}
		installed, err = c.rollback(ctx, running, b.skips)
		if err != nil || b.isDone(running.list("history")[0]) {
			return installed, err
		}
	}
	return nil, &core.Failure{Code: scripting.Outdated, Message: "scripts were pushed meanwhile"}
}
