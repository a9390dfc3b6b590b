package program

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/args"
)

// Connection is the heading of the flags that say how to reach a cluster. Headings that begin with
// it come last, so that a command's own flags come first.
const Connection = "connection"

// Load is the heading of the flags of a benchmark. --help omits no flag under a heading that begins
// with it.
const Load = "load"

// Commands puts commands under a heading of --help, and returns them.
func Commands(heading string, commands ...*cli.Command) []*cli.Command {
	for _, c := range commands {
		c.Category = heading
	}
	return commands
}

// Flags puts flags under a heading of --help, and returns them.
func Flags(heading string, flags ...cli.Flag) []cli.Flag {
	for _, f := range flags { // each type of flag has the field, and none has a method that sets it
		reflect.ValueOf(args.Plain(f)).Elem().FieldByName("Category").SetString(heading)
	}
	return flags
}

// usualFlags are the flags under a heading that --help lists. It also lists each flag without a
// heading, and leaves the others to --help-all.
var usualFlags = []string{
	"id", "peers", "join", "discover", "cluster", "config", "bind", "listen", // of a node
	"advertise", "api-listen", "transport", "script", "data", "store", "backup", "routes.listen",
	"log-level",
	"endpoints", "timeout", "user", "token-file", "read", // of a client
	"strict", "yes", // of a push
}

// maxCommands is the length of the longest list in which --help describes every command.
const maxCommands = 30

// usualCommands are the commands that --help describes in a longer list. It only names the others.
var usualCommands = []string{
	"new", "dev", "up", "down", "check", "test", "call", "query", "describe", "script", "cluster",
	"machine", "node", "gateway", "diag", "restore", "plugins",
}

// emptyDefaults only say that a flag is not set.
var emptyDefaults = []string{"false", "none", "0", "0s"}

// Default returns the default of a flag as the help shows it, or "" if it would say nothing.
func Default(f cli.DocGenerationFlag) string {
	text := strings.Trim(f.GetDefaultText(), `"`)
	if slices.Contains(emptyDefaults, text) {
		return ""
	}
	return text
}

// fullHelp is the output of a command line with --help-all.
type fullHelp struct{ io.Writer }

// withFullHelp returns a sorted command line and its output as the library needs them, which knows
// only --help.
func withFullHelp(line []string, out io.Writer) ([]string, io.Writer) {
	i, end := slices.Index(line, "--"+args.HelpAll), slices.Index(line, "--")
	if i < 0 || 0 <= end && end < i {
		return line, out
	}
	return withFullHelp(slices.Concat(line[:i], []string{"--help"}, line[i+1:]), fullHelp{out})
}

// printHelp is cli.HelpPrinter. It lists commands and flags in the order of their declaration,
// whereas the library sorts headings, and the flags under them, by the alphabet.
func printHelp(w io.Writer, template string, command any) {
	template = strings.NewReplacer(
		`{{template "visibleCommandCategoryTemplate" .}}`, "{{commands .VisibleCommands}}",
		`{{template "visibleFlagCategoryTemplate" .}}`, "{{flags .VisibleFlags}}",
		`{{template "visibleFlagTemplate" .}}`, "{{flags .VisibleFlags}}",
		"{{if .Category}}", "{{if false}}", // the heading means nothing outside its list
	).Replace(template)
	functions := map[string]any{"commands": listUsualCommands, "flags": listUsualFlags}
	if _, ok := w.(fullHelp); ok {
		functions = map[string]any{"commands": listCommands, "flags": listFlags}
	}
	cli.HelpPrinterCustom(w, template, command, functions)
}

// entry is a line of a list in --help.
type entry struct{ heading, text string }

func listUsualCommands(commands []*cli.Command) string {
	if len(commands) <= maxCommands {
		return listCommands(commands)
	}
	var entries []entry
	others := map[string][]string{} // by heading
	for i, c := range commands {
		if slices.Contains(usualCommands, c.Name) {
			entries = append(entries, commandEntry(c))
		} else {
			others[c.Category] = append(others[c.Category], c.Name)
		}
		isLast := i == len(commands)-1 || commands[i+1].Category != c.Category
		if names := others[c.Category]; isLast && len(names) > 0 {
			text := strings.Join(names, ", ")
			if len(entries) > 0 && entries[len(entries)-1].heading == c.Category {
				text = "also: " + text
			}
			entries = append(entries, entry{c.Category, text})
		}
	}
	return list(entries) + "\n\n   COMMAND --help describes one command, and --" + args.HelpAll +
		" gives the purpose of each."
}

func listCommands(commands []*cli.Command) string {
	var entries []entry
	for _, c := range commands {
		entries = append(entries, commandEntry(c))
	}
	return list(entries)
}

// commandEntry omits the aliases of a command.
func commandEntry(c *cli.Command) entry { return entry{c.Category, c.Name + "\t" + c.Usage} }

func listUsualFlags(flags []cli.Flag) string {
	usual := slices.DeleteFunc(slices.Clone(flags), func(f cli.Flag) bool {
		heading := f.(cli.CategorizableFlag).GetCategory()
		isOwn := heading == "" || strings.HasPrefix(heading, Load)
		return !isOwn && !slices.Contains(usualFlags, f.Names()[0])
	})
	if len(usual) == len(flags) {
		return listFlags(flags)
	}
	return fmt.Sprintf("%s\n\n   These are the usual flags. --%s lists all %d.",
		listFlags(usual), args.HelpAll, len(flags))
}

func listFlags(flags []cli.Flag) string {
	var entries []entry
	for _, f := range flags {
		text := f.String()
		if doc := f.(cli.DocGenerationFlag); Default(doc) == "" {
			text = strings.Replace(text, " (default: "+doc.GetDefaultText()+")", "", 1)
		}
		entries = append(entries, entry{f.(cli.CategorizableFlag).GetCategory(), text})
	}
	return list(entries)
}

// list formats the entries without a heading, and then those of each heading.
func list(entries []entry) string {
	rank := func(e entry) int {
		first := slices.IndexFunc(entries, func(o entry) bool { return o.heading == e.heading })
		switch {
		case e.heading == "":
			return -1
		case strings.HasPrefix(e.heading, Connection):
			return len(entries) + first
		}
		return first
	}
	byRank := func(a, b entry) int { return cmp.Compare(rank(a), rank(b)) }
	var text strings.Builder
	heading, indent := "", "\n   "
	for _, e := range slices.SortedStableFunc(slices.Values(entries), byRank) {
		if e.heading != heading {
			if text.Len() > 0 {
				text.WriteString("\n")
			}
			heading, indent = e.heading, "\n     "
			text.WriteString("\n   " + heading + ":")
		}
		text.WriteString(indent + e.text)
	}
	return text.String()
}
