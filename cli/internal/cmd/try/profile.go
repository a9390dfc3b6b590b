package try

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"text/tabwriter"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// ProfileOptions are the options of the command.
type ProfileOptions struct {
	program.Streams
	Script       string
	Calls, Lines int
	Seed         uint64
	JSON         bool
	Language     uint32
}

// NewProfile returns the command that measures what the commands of a script cost.
func NewProfile(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "profile", Usage: "measure the commands and lines of a script", ArgsUsage: "SCRIPT",
		Description: "Runs the workload of the script's test file on one machine, without disk or\n" +
			"network. For each command it prints calls per second, and the steps, metered bytes and\n" +
			"Go allocations per call. It then lists the lines that take the most steps.\n\n" +
			"  tidelock profile bank.lua\n" +
			"  tidelock profile bank.lua --calls 100000 --lines 20",
		Flags: []cli.Flag{
			&cli.IntFlag{Name: "calls", Value: 10_000, Usage: "`NUMBER` of calls of the workload"},
			&cli.IntFlag{Name: "lines", Value: 10, Usage: "`NUMBER` of lines of the script to print"},
			&cli.Uint64Flag{Name: "seed", Value: 1, Usage: "`NUMBER` that seeds the random commands"},
			scriptfile.LanguageFlag(), program.OutputFlag(),
		},
		Action: connect.LocalAction(1, func(c *cli.Context, asJSON bool) error {
			language, err := scriptfile.Language(c)
			if err != nil {
				return err
			}
			return runProfile(c.Context, ProfileOptions{
				s, c.Args().First(), c.Int("calls"), c.Int("lines"), c.Uint64("seed"), asJSON, language,
			})
		}),
	}
}

// profileReport is the output in JSON.
type profileReport struct {
	Commands []*luatest.Cost `json:"commands"`
	Lines    []luatest.Line  `json:"lines"`
}

func runProfile(ctx context.Context, o ProfileOptions) error {
	switch {
	case o.Calls < 1 || o.Calls > luatest.MaxCommands:
		return exit.Usagef("--calls must be from 1 to %d, got %d", luatest.MaxCommands, o.Calls)
	case o.Lines < 0:
		return exit.Usagef("--lines must not be negative, got %d", o.Lines)
	}
	f, err := luatest.LoadIn(luatest.Beside(o.Script), o.Language)
	if errors.Is(err, fs.ErrNotExist) || err == nil && !f.HasWorkload() {
		return exit.Usagef("a profile needs %s, and a workload in %s such as\n"+
			`  return { workload = function(random) return { "put", random(100), "x" } end }`,
			o.Script, luatest.Beside(o.Script))
	}
	if err != nil {
		return exit.Mark(err, exit.ErrRefused)
	}
	costs, lines, err := f.Measure(ctx, o.Calls, o.Seed)
	if err != nil {
		return err
	}
	r := profileReport{costs, append([]luatest.Line{}, lines[:min(len(lines), o.Lines)]...)}
	if o.JSON {
		return connect.PrintJSON(o.Out, r)
	}
	return r.print(o.Out)
}

func (r profileReport) print(w io.Writer) error {
	var all luatest.Cost
	for _, c := range r.Commands {
		all.Calls, all.Steps, all.Time = all.Calls+c.Calls, all.Steps+c.Steps, all.Time+c.Time
	}
	table := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprintf(table, "%d calls, %d a second on one CPU\n\n", all.Calls, rate(&all))
	fmt.Fprintln(table, "COMMAND\tCALLS\tFAILED\tSTEPS\tMAX STEPS\tBYTES\tALLOCS\tCALLS/S")
	for _, c := range r.Commands {
		quote.Fprintf(table, "%s\t%d\t%d\t%d\t%d\t%d\t%.1f\t%d\n", c.Name, c.Calls, c.Failed,
			c.Steps/c.Calls, c.MaxSteps, c.Bytes/c.Calls, c.Allocations, rate(c))
	}
	if len(r.Lines) > 0 {
		fmt.Fprintln(table, "\nLINE\tSTEPS\tRUNS\tBYTES/RUN\tSOURCE")
	}
	for _, l := range r.Lines {
		quote.Fprintf(table, "%s:%d\t%.1f%%\t%d\t%d\t%.70s\n", l.File, l.Line,
			100*float64(l.Steps)/float64(max(all.Steps, 1)), l.Runs, l.Bytes/max(l.Runs, 1), l.Text)
	}
	return table.Flush()
}

// rate returns the calls a second.
func rate(c *luatest.Cost) int64 { return c.Calls * int64(time.Second) / int64(max(c.Time, 1)) }
