package script

import (
	"context"
	"fmt"
	"io"
	"math"
	"slices"
	"sync"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

func rollbackCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "rollback", Usage: "reinstall the previous version",
		Description: "Replaces the running script with an earlier version, in one entry of the log.\n" +
			"The migrations that the earlier version lacks are reversed, the last one first. The\n" +
			"rollback is refused if one of them is one-way, or if it would lose a value that no\n" +
			"--discard names. It is also refused if rows would not fit the checked types of that\n" +
			"version, or if it would break the invariant.\n\n" +
			"A machine that was created with the running version gets the earlier one from its\n" +
			"template, or from a machine that the pattern matches.\n\n" +
			"With a pattern, --to is required. It plans on all machines, and\n" +
			"changes none if one refuses. Machines that are not above that version stay as they\n" +
			"are. Templates go back last, and only if no other machine has failed.\n\n" +
			"  tidelock script rollback --plan\n" +
			"  tidelock script rollback\n" +
			"  tidelock script rollback --discard orders.note\n" +
			"  tidelock script rollback --to 3 --on-machine 'tenant-*'",
		Flags: append(connect.MachineFlags(), &cli.IntFlag{
			Name: "to", DefaultText: "the previous one",
			Usage: "go back to this `VERSION`, or the next lower one; can be repeated safely",
		}, &cli.IntFlag{
			Name: "to-language", DefaultText: "any", Hidden: true, // script upgrade describes it
			Usage: "like --to, for the `VERSION` of the language; undoes script upgrade",
		}, &cli.StringSliceFlag{
			Name:  "discard",
			Usage: "let the rollback lose `NAME`, a COLLECTION or COLLECTION.FIELD; can be given often",
		}, connect.PlanFlag(), skipChecksFlag(), fleet.ParallelFlag(), fleet.ExceptFlag()),
		Action: connect.Action(env, 0, 0, rollback),
	}
}

func rollback(c *cli.Context, o connect.Options) error {
	r, err := parseRollout(c, o)
	if err != nil {
		return err
	}
	b, err := parseRollback(c, o)
	if err != nil {
		return err
	}
	r.isRollback, r.isOfOne = true, c.IsSet("to")
	r.command = "tidelock script rollback" + b.flags
	quiet := o
	quiet.Err = io.Discard
	b.hasLedger = quiet.ScriptLanguage(c.Context) >= ledgerLanguage
	return r.run(c.Context, o, func() (operation, error) { return b, nil })
}

// rollingBack is the operation of a rollback. With a target, it goes to the newest script that is
// above it neither in its version nor in that of its language. So it can be repeated, and leaves a
// machine alone that a push has not reached. Without a target, it goes back one script.
type rollingBack struct {
	version, language int
	flags             string // that name the target
	discard           []string
	hasLedger         bool // the cluster has core.LevelLanguage13

	histories memo[[]keptScript] // by machine; see historyOf
	sources   sync.Map           // scripting.Source by hash; see sourceOf
}

// parseRollback reads the flags of the operation. The error is exit.ErrUsage.
func parseRollback(c *cli.Context, o connect.Options) (*rollingBack, error) {
	b := &rollingBack{version: math.MaxInt, language: math.MaxInt, discard: c.StringSlice("discard")}
	for i, limit := range []*int{&b.version, &b.language} {
		if flag := []string{"to", "to-language"}[i]; c.IsSet(flag) {
			if *limit = c.Int(flag); *limit < 1 {
				return nil, exit.Usagef("--%s must be positive, got %d", flag, *limit)
			}
			b.flags += fmt.Sprintf(" --%s %d", flag, *limit)
		}
	}
	if slices.Contains(b.discard, scripting.DiscardAll) || slices.Contains(b.discard, "") {
		return nil, exit.Usagef("--discard needs the name of a collection or a field, such as " +
			"orders.note")
	}
	if b.flags == "" && o.Pattern != "" {
		return nil, exit.Usagef("with a pattern, rollback needs --to VERSION, so that no machine goes " +
			"back too far; tidelock machine list shows the versions")
	}
	return b, nil
}

func (b *rollingBack) isDone(s deploy.Kept) bool {
	return b.flags != "" && s.Version <= b.version && int(s.Language) <= b.language
}

func (b *rollingBack) nothingToDo(s deploy.Kept) string {
	return fmt.Sprintf("version %d is running", s.Version)
}

func (b *rollingBack) choose(ctx context.Context, c *change, running *deploy.Running) error {
	c.next.IsRollback, c.needsPlan = true, true
	own := keptScripts(c.machine.Name, running)
	// A machine that is created later may need a script of this one.
	_, _ = b.histories.get(c.machine.Name, func() ([]keptScript, error) { return own, nil })
	target, err := b.findTarget(ctx, c, own)
	switch isPrevious := len(own) > 1 && target == &own[1]; {
	case err != nil:
		return err
	case !b.hasLedger && (!isPrevious || c.rollout.isPlan || len(b.discard) > 0):
		return needsLedger("a rollback goes back only to the previous script of the machine, without " +
			"--plan and --discard")
	case !b.hasLedger:
		c.next.Language = running.Language
		return nil
	}
	c.next.Language, c.next.Discard = target.Language, b.discard
	for _, l := range target.Libraries {
		c.next.Libraries = append(c.next.Libraries,
			core.LibraryStatus{Name: l.Name, Version: l.Version, Hash: l.Hash})
	}
	c.next.Source, err = b.sourceOf(ctx, c, target)
	return err
}

// findTarget returns the script to go back to. own has the scripts of the machine.
func (b *rollingBack) findTarget(
	ctx context.Context, c *change, own []keptScript,
) (target *keptScript, err error) {
	if target = b.targetIn(own[1:]); target == nil {
		if target, err = b.borrow(ctx, c, own[len(own)-1]); err != nil {
			return nil, err
		}
	}
	// A push also changes the language, but only the target for the version may undo a push.
	at := slices.IndexFunc(own, func(s keptScript) bool { return s.Version <= b.version })
	if b.flags != "" && at >= 0 && own[at].Hash != target.Hash {
		return nil, &core.Failure{Code: scripting.Refused, Message: fmt.Sprintf("--to-language %d would "+
			"also undo the push of version %d; to do that, use --to %d", b.language, own[at].Version,
			target.Version)}
	}
	return target, nil
}

// targetIn returns the first of the earlier scripts that the rollback may go to, or nil.
func (b *rollingBack) targetIn(earlier []keptScript) *keptScript {
	for i, s := range earlier {
		if b.flags == "" || b.isDone(s.Kept) {
			return &earlier[i]
		}
	}
	return nil
}
