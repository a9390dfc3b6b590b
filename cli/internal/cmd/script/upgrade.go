package script

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

func upgradeCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "switch the script to the newest language version",
		Description: "A script runs in the version of the language that was the newest when it was\n" +
			"installed. This command pushes the same text in the newest version, and is refused where\n" +
			"that push would be. The data does not change, and script rollback returns to the previous\n" +
			"version. A script push switches to the newest version, too.\n\n" +
			"To undo the upgrade with a pattern, give script rollback --to-language VERSION in place\n" +
			"of --to. To try a script in the version that script show prints, give --language VERSION\n" +
			"to check, test, run, profile, sim, types or dev. The notes of check name the lines to\n" +
			"which version 13 has given another meaning.\n\n" +
			"  tidelock script upgrade --plan\n" +
			"  tidelock script upgrade --on-machine 'tenant-*'   # in steps, like script push\n" +
			"  tidelock script upgrade",
		Flags: append(append(connect.MachineFlags(), connect.PlanFlag()), rolloutFlags()...),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			r, err := parseRollout(c, common)
			if err != nil {
				return err
			}
			u := &upgrading{language: common.ScriptLanguage(c.Context)}
			return r.run(c.Context, common, func() (operation, error) { return u, nil })
		}),
	}
}

// upgrading is the operation of an upgrade. The machines may run different scripts.
type upgrading struct {
	language uint32       // the newest that the cluster has
	warnings memo[string] // of tidelock check, by the hash of the script
}

func (u *upgrading) isDone(s deploy.Kept) bool { return s.Language >= u.language }

func (u *upgrading) nothingToDo(deploy.Kept) string {
	return "the script already runs in the newest version"
}

func (u *upgrading) undo(s deploy.Kept) (flag string, value int) {
	return "--to-language", int(s.Language)
}

func (u *upgrading) choose(_ context.Context, c *change, running *deploy.Running) (err error) {
	src := scripting.Source{Name: running.Name + ".lua", Text: []byte(running.Source)}
	c.next.Source, c.next.Language, c.next.IsUpgrade = src, u.language, true
	c.sourceWarnings, err = u.warnings.get(running.Hash, func() (string, error) {
		if f := scripting.RefuseUpgrade(src, u.language); f != nil {
			return "", &refusal{f}
		}
		if err := scripting.Vet(src, u.language); err != nil {
			return "", refuse("the script has errors in the new version of the language; push a version "+
				"without them:\n%v", err)
		}
		return warningsOf(src, u.language), nil
	})
	printLines(c.options.Err, c.sourceWarnings)
	return err
}
