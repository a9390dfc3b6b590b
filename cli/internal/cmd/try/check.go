package try

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
	"github.com/tidelock-raft/tidelock/cli/internal/input/scriptfile"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/core/quote"
	"github.com/tidelock-raft/tidelock/scripting"
)

// CheckOptions are the options of the command.
type CheckOptions struct {
	program.Streams
	Script   string
	JSON     bool
	Language uint32

	isStrict bool
}

// NewCheck returns the command that checks a script without a cluster.
func NewCheck(s program.Streams) *cli.Command {
	return &cli.Command{
		Name: "check", Usage: "check a script for errors", ArgsUsage: "SCRIPT",
		Description: "Prints the errors and warnings of a script and of the files that it requires,\n" +
			"one file:line: message per line. The exit code is 65 if a node would refuse the script,\n" +
			"and 0 if there are only warnings, or 1 with --strict. A note never fails it. The comment\n" +
			"-- tidelock: ignore NAME, with the name in brackets, exempts that line or the next, and\n" +
			"-- tidelock: ignore-file exempts a whole file. The last lines have the ids of migrations.\n\n" +
			"  tidelock check bank.lua\n" +
			"  tidelock check bank.lua --strict\n" +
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
			return runCheck(CheckOptions{s, c.Args().First(), asJSON, language, c.Bool("strict")})
		}),
	}
}

// finding is an error, a warning, a note or the id of a migration in JSON.
type finding struct {
	File     string `json:"file"`
	Line     int    `json:"line,omitempty"` // 0: the whole file
	Severity string `json:"severity"`       // error, warning, note or migration
	Message  string `json:"message"`
	Name     string `json:"name,omitempty"` // of the rule; empty if the script does not load
}

func runCheck(o CheckOptions) error {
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
	for _, f := range notesOf(src, o.Language, found) {
		list = append(list, o.findingOf(f, "note"))
	}
	if err := reportCheck(o, append(list, o.idsOf(src)...)); err != nil {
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

// idsOf returns the ids of the migrations of a script that are not retired.
func (o CheckOptions) idsOf(src scripting.Source) (ids []finding) {
	m, err := scripting.New(src, scripting.Config{Readers: 1, Language: o.Language})
	if err != nil {
		return nil // it is among the findings
	}
	defer m.Close()
	for _, one := range m.Migrations() {
		if one.ID != "" && !one.IsRetired {
			ids = append(ids, finding{File: o.Script, Severity: "migration", Message: one.ID})
		}
	}
	return ids
}

// notedLanguage is the version of the language whose changes the notes name.
const notedLanguage = 13

// notesOf returns the notes about a script with some findings. One that does not load may still do
// so in the version that it was written for.
func notesOf(src scripting.Source, language uint32, found []scripting.Finding) []scripting.Finding {
	if language < notedLanguage {
		return nil
	}
	isOfLoading := func(f scripting.Finding) bool { return !f.Warning && f.Name() == "" }
	notes := scripting.Notes(src, language)
	if notes != nil || !slices.ContainsFunc(found, isOfLoading) {
		return notes
	}
	return scripting.Notes(src, notedLanguage-1)
}

func (o CheckOptions) findingOf(f scripting.Finding, severity string) finding {
	message := f.Message
	if o.JSON && f.Name() != "" {
		message = strings.TrimSuffix(message, " ["+f.Name()+"]")
	}
	return finding{filepath.Join(filepath.Dir(o.Script), f.File), f.Line, severity, message, f.Name()}
}

func reportCheck(o CheckOptions, list []finding) error {
	if o.JSON {
		return connect.PrintJSON(o.Out, list)
	}
	list, noted := foldNotes(list)
	for _, f := range list {
		location := f.File
		if f.Line > 0 {
			location = fmt.Sprintf("%s:%d", f.File, f.Line)
		}
		if f.Severity != "error" {
			location += ": " + f.Severity
		}
		head := location + ": "
		for line := range strings.SplitSeq(f.Message, "\n  ") { // an example keeps its lines
			_, err := quote.Fprintf(o.Out, "%s%s\n", head, strings.ReplaceAll(line, "\n", " "))
			if err != nil {
				return err
			}
			head = "  "
		}
	}
	if noted != nil {
		fmt.Fprintf(o.Err, "notes matter only for a script from before version %d; to silence them, "+
			"add the line -- tidelock: ignore-file %s\n", notedLanguage, strings.Join(noted, " "))
	}
	return nil
}

// foldNotes keeps the first note of each rule, and adds the places of the others to its message. It
// also returns the names of these rules.
func foldNotes(list []finding) (folded []finding, names []string) {
	first, others := map[string]int{}, map[string][]string{}
	for _, f := range list {
		i, isRepeated := first[f.Name]
		switch {
		case f.Severity != "note":
			folded = append(folded, f)
		case !isRepeated:
			first[f.Name], folded, names = len(folded), append(folded, f), append(names, f.Name)
		case f.File == folded[i].File:
			others[f.Name] = append(others[f.Name], strconv.Itoa(f.Line))
		default:
			others[f.Name] = append(others[f.Name], fmt.Sprintf("%s:%d", f.File, f.Line))
		}
	}
	for name, places := range others {
		f, tag := &folded[first[name]], " ["+name+"]"
		f.Message = strings.TrimSuffix(f.Message, tag) + "; also in line " +
			strings.Join(places, ", ") + tag
	}
	return folded, names
}
