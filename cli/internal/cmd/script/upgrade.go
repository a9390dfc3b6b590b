package script

import (
	"fmt"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// UpgradeOptions are the options of upgrade.
type UpgradeOptions struct {
	connect.Options
	Plan bool // dry run
}

func upgradeCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "upgrade", Usage: "switch the script to the newest language version",
		Description: "A script runs in the version of the language that was the newest when it was\n" +
			"installed. This command prints warnings about the running script, and then switches to\n" +
			"the newest version on all nodes at the same index of the log, if it loads there. The\n" +
			"data does not change, and script rollback returns to the previous version. A script\n" +
			"push switches to the newest version, too.\n\n" +
			"  tidelock script upgrade --plan\n" +
			"  tidelock script upgrade --on-machine 'tenant-*'   # in steps, like script push\n" +
			"  tidelock script upgrade",
		Flags: append(append(connect.MachineFlags(), connect.PlanFlag()), rolloutFlags()...),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			r, err := parseRollout(c, common)
			if err != nil {
				return err
			}
			return upgrade(c.Context, UpgradeOptions{common, c.Bool("plan")}, r)
		}),
	}
}

// sourceOf returns the source of the running script.
func sourceOf(running answer) scripting.Source {
	text, _ := running["source"].(string)
	return scripting.Source{Name: fmt.Sprint(running["name"]) + ".lua", Text: []byte(text)}
}

func printUpgraded(o connect.Options, a answer, language uint32) error {
	if o.JSON {
		fields := map[string]any{"name": a["name"], "version": a["version"], "hash": a["hash"],
			"index": a["index"], "language": language}
		if a["warnings"] != nil {
			fields["warnings"] = a["warnings"]
		}
		return connect.PrintJSON(o.Out, fields)
	}
	_, err := quote.Fprintf(o.Out, "OK version=%v hash=%v index=%v language=%d\n", a["version"],
		a["hash"], a["index"], language)
	return err
}
