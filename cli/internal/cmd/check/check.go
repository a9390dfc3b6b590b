// Package check is the command that checks a script without a cluster.
package check

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// Options are the options of the command.
type Options struct {
	program.Streams
	Script   string
	JSON     bool
	Language uint32

	isStrict bool
}

// New returns the command.
func New(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "check a script for errors", ArgsUsage: "SCRIPT",
		Description: "Prints the errors and warnings of a script and of the files that it requires,\n" +
			"one file:line: message per line. The exit code is 65 if a node would refuse the script,\n" +
			"and 0 if there are only warnings, or 1 with --strict. A warning ends with its name; the\n" +
			"comment -- tidelock: ignore NAME silences it in that line or the next.\n\n" +
			"  tidelock check bank.lua\n" +
			"  tidelock check bank.lua --strict\n" +
			"  tidelock check bank.lua --language 5\n" +
			"  tidelock check bank.lua --output json",
		Flags: []cli.Flag{scriptfile.LanguageFlag(), program.OutputFlag(), &cli.BoolFlag{
			Name: "strict", DisableDefaultText: true,
			Usage: "fail if there is a warning other than optional-bound",
		}},
		Action: connect.LocalAction(1, func(c *cli.Context, asJSON bool) error {
			language, err := scriptfile.Language(c)
			if err != nil {
				return err
			}
			return run(Options{s, c.Args().First(), asJSON, language, c.Bool("strict")})
		}),
	}
}

// finding is an error or a warning in JSON.
type finding struct {
	File     string `json:"file"`
	Line     int    `json:"line,omitempty"` // 0: the whole file
	Severity string `json:"severity"`       // error or warning
	Message  string `json:"message"`
	Name     string `json:"name,omitempty"` // of a warning
}

// failsStrict reports whether a warning fails --strict. optional-bound does not, because it also
// applies to scripts that pass --strict in earlier releases.
func (f finding) failsStrict() bool { return f.Name != "optional-bound" }

func run(o Options) error {
	src, err := scripting.ReadSource(o.Script)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	list, refused := []finding{}, false
	for _, f := range scripting.CheckIn(src, o.Language) {
		row := finding{filepath.Join(filepath.Dir(o.Script), f.File), f.Line, "error", f.Message, ""}
		if f.Warning {
			row.Severity, row.Name = "warning", f.Name()
			if o.JSON {
				row.Message = strings.TrimSuffix(f.Message, " ["+row.Name+"]")
			}
		}
		refused = refused || !f.Warning
		list = append(list, row)
	}
	if err := report(o, list); err != nil {
		return err
	}
	if refused {
		return exit.Reported(exit.Mark(errors.New("check"), exit.ErrRefused))
	}
	if o.isStrict && slices.ContainsFunc(list, finding.failsStrict) {
		return exit.Reported(errors.New("check"))
	}
	return nil
}

func report(o Options, list []finding) error {
	if o.JSON {
		return connect.PrintJSON(o.Out, list)
	}
	for _, f := range list {
		location := f.File
		if f.Line > 0 {
			location = fmt.Sprintf("%s:%d", f.File, f.Line)
		}
		if f.Severity == "warning" {
			location += ": warning"
		}
		if _, err := quote.Fprintf(o.Out, "%s: %s\n", location,
			strings.ReplaceAll(f.Message, "\n", " ")); err != nil {
			return err
		}
	}
	return nil
}
