package script

import (
	"cmp"
	"context"
	"fmt"
	"io"
	"slices"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/deploy"
)

// ShowOptions are the options of show.
type ShowOptions struct {
	connect.Options
	Source bool // print only the source

	version int // whose source to print; zero: the running one
}

func showCommand(env connect.Env) *cli.Command {
	return &cli.Command{
		Name: "show", Usage: "show the running script and its earlier versions",
		Description: "Prints the name, the version and the hash of the running script, and the\n" +
			"index of the log at which it was installed. The next lines are the earlier versions\n" +
			"that script rollback can return to, newest first. After them come the ids of the\n" +
			"migrations that the data has had, indexes that are being built, maps whose rows are being\n" +
			"converted, and any newer version of a built-in machine.\n\n" +
			"  tidelock script show\n" +
			"  tidelock script show --source > running.lua\n" +
			"  tidelock script show --source --version 2 > earlier.lua",
		Flags: append(connect.QueryFlags(), &cli.BoolFlag{
			Name: "source", EnvVars: []string{"RAFT_SOURCE"}, Usage: "print only the source of the script",
		}, &cli.IntFlag{
			Name: "version", DefaultText: "the running one",
			Usage: "with --source, the `VERSION` to print, which may be an earlier one",
		}),
		Action: connect.Action(env, 0, 0, func(c *cli.Context, common connect.Options) error {
			o := ShowOptions{common, c.Bool("source"), c.Int("version")}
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

// shown is the result of show.
type shown struct {
	*deploy.Running
	Source    string `json:"source,omitempty"`    // stays empty, and hides that of Running
	Available int    `json:"available,omitempty"` // a newer version of a built-in machine
}

func show(ctx context.Context, o ShowOptions) error {
	return withSession(o.Options, func(s session) error {
		running, err := s.running(ctx)
		if err != nil {
			return err
		}
		if o.Source {
			return s.printSource(ctx, o, running)
		}
		script := shown{Running: running}
		if src, ok := successorOf(running.Hash); ok {
			script.Available = versionOf(src)
		}
		if o.JSON {
			return connect.PrintJSON(o.Out, script)
		}
		return script.print(o.Out)
	})
}

// printSource prints the source of the running script, or of a version in its history.
func (s session) printSource(ctx context.Context, o ShowOptions, running *deploy.Running) error {
	text := running.Source
	if o.version != 0 && o.version != running.Version {
		all := keptScripts("", running)
		at := slices.IndexFunc(all, func(k keptScript) bool { return k.Version == o.version })
		if at < 0 {
			return &core.Failure{Code: scripting.NoHistory, Message: fmt.Sprintf("the machine has not "+
				"kept version %d; without --source, this command lists the versions", o.version)}
		}
		src, err := s.sourceOf(ctx, &all[at])
		if err != nil {
			return err
		}
		text = string(src.Text)
	}
	_, err := io.WriteString(o.Out, program.Data(o.Out, text))
	return err
}

func (s shown) print(w io.Writer) error {
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "NAME\tVERSION\tINDEX\tHASH\tLANGUAGE\n")
	name := s.Name
	for _, k := range keptScripts("", s.Running) {
		quote.Fprintf(table, "%s\t%d\t%d\t%s\t%d\n", name, k.Version, k.Index, k.Hash, k.Language)
		name = "before"
	}
	err := table.Flush()
	for _, m := range s.Migrations {
		text := cmp.Or(m.ID, fmt.Sprintf("%s, since version %d", m.Name, m.Since))
		if m.IsRetired {
			text += " (retired)"
		} else if m.IsOneWay {
			text += " (one-way)"
		}
		quote.Fprintf(w, "migration %s\n", text)
	}
	printProgress(w, s.Progress)
	if s.Available != 0 {
		quote.Fprintf(w, "version %d of %s is available: tidelock script push %[2]s\n", s.Available,
			s.Name)
	}
	return err
}
