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
			"and 0 if there are only warnings, or 1 with --strict. A note fails nothing. The comment\n" +
			"-- tidelock: ignore NAME, with the name in brackets, exempts that line or the next, and\n" +
			"-- tidelock: ignore-file exempts a whole file.\n\n" +
			"  tidelock check bank.lua\n" +
			"  tidelock check bank.lua --strict\n" +
			"  tidelock check bank.lua --language 5\n" +
			"  tidelock check bank.lua --output json",
		Flags: []cli.Flag{scriptfile.LanguageFlag(), program.OutputFlag(), &cli.BoolFlag{
			Name: "strict", DisableDefaultText: true,
			Usage: "fail if there is a warning",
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

// finding is an error, a warning or a note in JSON.
type finding struct {
	File     string `json:"file"`
	Line     int    `json:"line,omitempty"` // 0: the whole file
	Severity string `json:"severity"`       // error, warning or note
	Message  string `json:"message"`
	Name     string `json:"name,omitempty"` // of the rule; empty if the script does not load
}

func run(o Options) error {
	src, err := scripting.ReadSource(o.Script)
	if err != nil {
		return exit.Mark(err, exit.ErrUsage)
	}
	list, found := []finding{}, scripting.CheckIn(src, o.Language)
	for _, f := range found {
		severity := "error"
		if f.Warning {
			severity = "warning"
		}
		list = append(list, o.findingOf(f, severity))
	}
	for _, f := range scripting.Notes(src, o.Language) {
		list = append(list, o.findingOf(f, "note"))
	}
	if err := report(o, list); err != nil {
		return err
	}
	if i := slices.IndexFunc(list, func(f finding) bool { return f.Severity == "error" }); i >= 0 {
		if name := list[i].Name; name != "" && !o.JSON {
			fmt.Fprintln(o.Err, scripting.Exemption(name))
		}
		return exit.Reported(exit.Mark(errors.New("check"), exit.ErrRefused))
	}
	if o.isStrict && len(found) > 0 {
		return exit.Reported(errors.New("check"))
	}
	return nil
}

func (o Options) findingOf(f scripting.Finding, severity string) finding {
	message := f.Message
	if o.JSON && f.Name() != "" {
		message = strings.TrimSuffix(message, " ["+f.Name()+"]")
	}
	return finding{filepath.Join(filepath.Dir(o.Script), f.File), f.Line, severity, message, f.Name()}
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
		if f.Severity != "error" {
			location += ": " + f.Severity
		}
		if _, err := quote.Fprintf(o.Out, "%s: %s\n", location,
			strings.ReplaceAll(f.Message, "\n", " ")); err != nil {
			return err
		}
	}
	return nil
}
