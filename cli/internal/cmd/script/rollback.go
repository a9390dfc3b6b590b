package script

import (
	"context"
	"errors"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/connect/fleet"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

func rollbackCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "rollback", Usage: "reinstall the previous version",
		Description: "Replaces the running script with the previous version. The data does not\n" +
			"change. If the running script has a function rollback, it is called first, so that it\n" +
			"can convert the data for the previous version. Indexes that only the previous version\n" +
			"has are built beforehand, and any row conversion stops. A rollback is refused if rows\n" +
			"would not fit the checked types of that version, or if it would break the invariant.\n\n" +
			"A machine that was created with the running version gets the earlier ones from its\n" +
			"template, or from a machine that the pattern matches.\n\n" +
			"With a pattern, --to or --to-language is required. Machines that are not above that\n" +
			"version stay as they are, and a failure does not stop the others. Templates go back\n" +
			"last, and only if no other machine has failed.\n\n" +
			"  tidelock script rollback --plan\n" +
			"  tidelock script rollback\n" +
			"  tidelock script rollback --to 3 --on-machine 'tenant-*'",
		Flags: append(append(connect.MachineFlags(), targetFlags()...), &cli.BoolFlag{
			Name: "skip-function", EnvVars: []string{"RAFT_SKIP_FUNCTION"},
			Usage: "do not call the function rollback, for example because it fails",
		}, connect.PlanFlag(), skipChecksFlag(), fleet.ParallelFlag(), fleet.ExceptFlag()),
		Action: connect.Action(env, 0, 0, rollback),
	}
}

func rollback(c *cli.Context, o connect.Options) error {
	r, err := parseRollout(c, o)
	if err != nil {
		return err
	}
	target, err := parseTarget(c, r)
	if err != nil {
		return err
	}
	if target.flags == "" && o.Pattern != "" {
		return exit.Usagef("with a pattern, rollback needs --to VERSION, so that no machine goes back " +
			"too far; tidelock machine list shows the versions")
	}
	r.isPlan = c.Bool("plan")
	return target.run(c.Context, o)
}

// rollback replaces the running script by the previous one. verify may refuse it, after the
// indexes are built.
func (c *change) rollback(
	ctx context.Context, running answer, verify func() error,
) (answer, error) {
	from, err := running.hash("hash")
	if err != nil {
		return nil, err
	}
	c.leaves = running.number("version")
	encode := scripting.EncodeRollback
	if c.skipsFunction {
		encode = scripting.EncodeRollbackSkipping
	}
	last := func() (answer, error) {
		data, err := encode(from)
		return c.command(ctx, data, err)
	}
	switch c.language = uint32(running.number("language")); {
	case c.language >= stepsLanguage:
		c.verify = verify
		return c.run(ctx, false, func() (answer, error) {
			if source, _ := running["source"].(string); c.skipsFunction {
				c.warnOfSkippedFunction(source)
			}
			return last()
		})
	case c.skipsFunction:
		return nil, &core.Failure{Code: scripting.Refused, Message: "--skip-function needs a script in " +
			"version 7 of the language; push a version with the old source instead"}
	}
	if err := c.warnOfLosses(ctx); err != nil {
		return nil, err
	}
	return last()
}

// warnOfSkippedFunction says what the function rollback of a source would have prevented. The
// machine's own warnings assume that it is called.
func (c *change) warnOfSkippedFunction(source string) {
	if strings.Contains(source, "rollback") {
		c.note("without the function rollback, the data stays as it was converted or migrated")
	}
}

// functionFailure returns the failure of a function rollback in err, or nil. Its message is
// replicated, and so never changes.
func functionFailure(err error) *core.Failure {
	if f, ok := errors.AsType[*core.Failure](err); ok && strings.HasPrefix(f.Message, "rollback: ") {
		return f
	}
	return nil
}

// withWayBack adds to the failure of a function rollback how to go back without it.
func withWayBack(err error) error {
	if f := functionFailure(err); f != nil {
		f.Message += "; push a new version whose convert gives the rows their earlier form, or add " +
			"--skip-function to go back with the rows as they are"
	}
	return err
}
