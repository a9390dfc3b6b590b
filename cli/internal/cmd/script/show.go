package script

import (
	"context"
	"fmt"
	"io"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// ShowOptions are the options of show.
type ShowOptions struct {
	connect.Options
	Source bool // print only the source

	version int64 // whose source to print; zero: the running one
}

func showCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the running script and its earlier versions",
		Description: "Prints the name, the version and the hash of the running script, and the\n" +
			"index of the log at which it was installed. The next lines are the earlier versions\n" +
			"that script rollback can return to, newest first. After them come indexes that are\n" +
			"being built, maps whose rows are being converted, and any newer version of a built-in\n" +
			"machine.\n\n" +
			"  tidelock script show\n" +
			"  tidelock script show --source > running.lua\n" +
			"  tidelock script show --source --version 2 > earlier.lua",
		Flags: append(connect.QueryFlags(), &cli.BoolFlag{
			Name: "source", EnvVars: []string{"RAFT_SOURCE"}, Usage: "print only the source of the script",
		}, &cli.Int64Flag{
			Name: "version", DefaultText: "the running one",
			Usage: "with --source, the `VERSION` to print, which may be an earlier one",
		}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			o := ShowOptions{common, c.Bool("source"), c.Int64("version")}
			switch {
			case c.IsSet("version") && !o.Source:
				return exit.Usagef("--version needs --source")
			case c.IsSet("version") && o.version < 1:
				return exit.Usagef("--version must be positive, got %d", o.version)
			}
			return show(c.Context, o)
		}),
	}
}

func show(ctx context.Context, o ShowOptions) error {
	return withSession(o.Options, func(s session) error {
		data, err := scripting.EncodeScript()
		running, err := s.query(ctx, data, err)
		if err != nil {
			return err
		}
		source, _ := running["source"].(string)
		delete(running, "source")
		if o.version != 0 && o.version != running.number("version") {
			if source, err = s.earlierSource(ctx, running, o.version); err != nil {
				return err
			}
		}
		if version, ok := newerVersion(running); ok {
			running["available"] = version
		}
		switch {
		case o.Source:
			_, err = io.WriteString(o.Out, program.Data(o.Out, source))
			return err
		case o.JSON:
			return connect.PrintJSON(o.Out, running)
		}
		return printScript(o.Out, running)
	})
}

// earlierSource returns the source of a version in the history of the running script.
func (s session) earlierSource(ctx context.Context, running answer, version int64) (string, error) {
	for _, past := range running.list("history") {
		if past.number("version") == version {
			return s.sourceOf(ctx, past)
		}
	}
	return "", &core.Failure{Code: scripting.NoHistory, Message: fmt.Sprintf("the machine has not "+
		"kept version %d; without --source, this command lists the versions", version)}
}

// sourceOf returns the source of a script in the history.
func (s session) sourceOf(ctx context.Context, past answer) (string, error) {
	hash, err := past.hash("hash")
	if err != nil {
		return "", err
	}
	data, err := scripting.EncodeKeptSource(hash)
	kept, err := s.query(ctx, data, err)
	source, _ := kept["source"].(string)
	return source, err
}

func printScript(w io.Writer, running answer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "NAME\tVERSION\tINDEX\tHASH\tLANGUAGE\n")
	quote.Fprintf(table, "%v\t%v\t%v\t%v\t%v\n", running["name"], running["version"], running["index"],
		running["hash"], running["language"])
	for _, e := range running.list("history") {
		quote.Fprintf(table, "before\t%v\t%v\t%v\t%v\n", e["version"], e["index"], e["hash"],
			e["language"])
	}
	err := table.Flush()
	printProgress(w, running)
	if version, ok := running["available"]; ok {
		quote.Fprintf(w, "version %v of %v is available: tidelock script push %[2]v\n", version,
			running["name"])
	}
	return err
}
