package program

import (
	"cmp"
	"fmt"
	"io"
	"reflect"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/args"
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
		reflect.ValueOf(f).Elem().FieldByName("Category").SetString(heading)
	}
	return flags
}

// usualFlags are the flags under a heading that --help lists. It also lists each flag without a
// heading, and leaves the others to --help-all.
var usualFlags = []string{
	"id", "peers", "join", "cluster", "config", "bind", "listen", "advertise", // of a node
	"api-listen", "transport", "script", "data", "store", "routes.listen", "log-level",
	"endpoints", "timeout", "user", "token-file", "read", // of a client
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
		"{{if .Category}}", "{{if false}}", // the heading means nothing outside its list
	).Replace(template)
	functions := map[string]any{"commands": listCommands, "flags": listUsualFlags}
	if _, ok := w.(fullHelp); ok {
		functions["flags"] = listFlags
	}
	cli.HelpPrinterCustom(w, template, command, functions)
}

// entry is a line of a list in --help.
type entry struct{ heading, text string }

func listCommands(commands []*cli.Command) string {
	var entries []entry
	for _, c := range commands {
		entries = append(entries, entry{c.Category, strings.Join(c.Names(), ", ") + "\t" + c.Usage})
	}
	return list(entries)
}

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
		entries = append(entries, entry{f.(cli.CategorizableFlag).GetCategory(), f.String()})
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
