package script

import (
	"context"
	"errors"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/core"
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
			"push switches to the newest version, too. After an upgrade of the nodes from an\n" +
			"earlier release, run raft-client cluster upgrade first.\n\n" +
			"  raft-client script upgrade --plan\n" +
			"  raft-client script upgrade --on-machine 'tenant-*'   # in steps, like script push\n" +
			"  raft-client script upgrade",
		Flags: append(append(connect.MachineFlags(), planFlag()), rolloutFlags()...),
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

// warnOfOlderLanguage warns if the language of the cluster is not the newest.
func warnOfOlderLanguage(w io.Writer, language uint32) {
	if language < scripting.NewestLanguage {
		fmt.Fprintf(w, "warning: version %d of the language needs raft-client cluster upgrade\n",
			scripting.NewestLanguage)
	}
}

// upgradeFirst returns the error for a cluster that cannot use the newest version of the language.
// It names a node of an earlier version if the leader reports one.
func (s session) upgradeFirst(ctx context.Context) *core.Failure {
	why := "raft-client cluster upgrade must run first"
	var failure *core.Failure
	if _, _, err := s.Upgrade(ctx, true); errors.As(err, &failure) {
		why += ", and cannot yet: " + failure.Message
	}
	return &core.Failure{Code: scripting.Refused, Message: why}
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

// language returns the newest version of the language that all nodes support. Without a leader
// it waits for one, because a new or restored cluster gets its feature level from the first.
func (s session) language(ctx context.Context) (uint32, error) {
	g, _, err := s.Group(ctx)
	if err == nil && g.Leader == 0 && scripting.LanguageOf(g) < scripting.NewestLanguage {
		data, _ := scripting.EncodeScript() // it has no arguments
		_, err = s.query(ctx, data, nil)
		_, isAnswer := errors.AsType[*core.Failure](err)
		if err == nil || isAnswer || core.IsDenied(err) {
			g, _, err = s.Group(ctx)
		}
	}
	if errors.Is(err, core.ErrNoGroup) {
		return scripting.OldestLanguage, nil
	}
	return scripting.LanguageOf(g), err
}
