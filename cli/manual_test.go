package cli

import (
	"cmp"
	"flag"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

//go:generate go test . -run TestManualListsCommandsAndFlags -rewrite

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/reference/cli.md")

// manual is the page whose tables are generated; each table stands between two lines.
const (
	manual    = "../docs/reference/cli.md"
	partBegin = "<!-- %s: go generate ./cli -->\n"
	partEnd   = "<!-- %s: end -->\n"
)

// TestManualListsCommandsAndFlags compares the tables of docs/reference/cli.md with the programs.
func TestManualListsCommandsAndFlags(t *testing.T) {
	page := readManual(t)
	for _, part := range parts() {
		begin, end := fmt.Sprintf(partBegin, part.name), fmt.Sprintf(partEnd, part.name)
		before, rest, begins := strings.Cut(page, begin)
		old, after, ends := strings.Cut(rest, end)
		if !begins || !ends {
			t.Fatalf("%s has no line %q followed by a line %q", manual, begin, end)
		}
		if old != part.text && !*rewrite {
			t.Errorf("the table %s is out of date; run go generate ./cli", part.name)
		}
		page = before + begin + part.text + end + after
	}
	if *rewrite {
		if err := os.WriteFile(manual, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// TestManualOmitsNoCommandOrFlag checks the page without the code that writes it: each command has
// one row, and each of its flags is in that row or has a row of its own.
func TestManualOmitsNoCommandOrFlag(t *testing.T) {
	page := readManual(t)
	described := map[string]bool{}
	flagRow := regexp.MustCompile("(?m)^\\| `--([\\w.-]+)(?:\\{(.*?)\\}([\\w.-]+))?`")
	for _, found := range flagRow.FindAllStringSubmatch(page, -1) {
		for plugin := range strings.SplitSeq(found[2], ",") {
			described[found[1]+plugin+found[3]] = true
		}
	}
	for _, c := range program.Walk(command(program.Streams{}))[1:] {
		if !hasRow(c) {
			continue
		}
		name := strings.Join(c.Path[1:], " ")
		rows := regexp.MustCompile("(?m)^\\| `"+name+"( [^a-z].*?)?` \\| "+regexp.QuoteMeta(c.Usage)).
			FindAllString(page, -1)
		if len(rows) != 1 {
			t.Errorf("%s has %d rows for the command %s, want 1", manual, len(rows), name)
		}
		line := strings.Join(rows, " ")
		words := strings.FieldsFunc(line, func(r rune) bool { return strings.ContainsRune(" []`", r) })
		for _, f := range c.VisibleFlags() {
			if flag := f.Names()[0]; !described[flag] && !slices.Contains(words, "--"+flag) {
				t.Errorf("%s lacks the flag --%s of %s", manual, flag, name)
			}
		}
	}
}

func readManual(t *testing.T) string {
	t.Helper()
	content, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	return string(content)
}

// part is a generated table of the page.
type part struct{ name, text string }

// parts returns all tables. A flag that has a row of its own is left out of the commands' rows.
func parts() []part {
	root := command(program.Streams{})
	client := root.Command("client")
	ofNode := describeAll(root.Command("node").Flags)
	shared := slices.DeleteFunc(describeAll(client.Command("get").Flags), func(r row) bool {
		return r.flag == "prefix" || r.flag == "details" || r.flag == "raw"
	})
	ofGateway := without(describeAll(root.Command("gateway").Flags), ofNode, shared)
	// --read stays in a synopsis, where it stands for all flags of a read.
	omitted := slices.DeleteFunc(slices.Concat(ofNode, shared, ofGateway), func(r row) bool {
		return r.flag == "read"
	})
	tools := slices.DeleteFunc(root.Subcommands, func(c *cli.Command) bool {
		return client.Command(c.Name) != nil
	})
	return []part{
		{"node", flagTable(mergePlugins(ofNode))},
		{"shared", flagTable(shared)},
		{"client", commandTable(client.Subcommands, omitted)},
		{"tidelock", commandTable(tools, omitted)},
		{"gateway", flagTable(ofGateway)},
	}
}

// row describes a flag. Commands whose flags are equal share it.
type row struct{ flag, fallback, usage string }

var (
	// typeName matches the type after the usage of a plugin's option.
	typeName = regexp.MustCompile(" \\(`\\w+`\\)$")
	// pluginFlag matches the flag of a plugin's option, such as store.wal.segment.
	pluginFlag = regexp.MustCompile(`^(\w+)\.(\w+)\.(.*)$`)
	escape     = strings.NewReplacer("`", "", "|", `\|`, "<", `\<`)
)

// describeAll returns the rows of the visible flags.
func describeAll(flags []cli.Flag) (rows []row) {
	for _, f := range flags {
		if !f.(cli.VisibleFlag).IsVisible() {
			continue
		}
		doc := f.(cli.DocGenerationFlag)
		r := row{flag: f.Names()[0], usage: typeName.ReplaceAllString(doc.GetUsage(), "")}
		if doc.TakesValue() {
			r.fallback = program.Default(doc)
		}
		rows = append(rows, r)
	}
	return rows
}

// without removes the rows that are in any of the other lists.
func without(rows []row, others ...[]row) []row {
	all := slices.Concat(others...)
	return slices.DeleteFunc(rows, func(r row) bool { return slices.Contains(all, r) })
}

// mergePlugins joins the rows of an option that several plugins have: store.{bbolt,wal}.max-record.
func mergePlugins(rows []row) (merged []row) {
	plugins := map[row][]string{} // the plugins that have an option
	for _, r := range rows {
		if name := pluginFlag.FindStringSubmatch(r.flag); name != nil {
			r.flag = name[1] + ".%s." + name[3]
			plugins[r] = append(plugins[r], name[2])
		} else {
			merged = append(merged, r)
		}
	}
	for r, names := range plugins {
		list := strings.Join(names, ",")
		if len(names) > 1 {
			list = "{" + list + "}"
		}
		r.flag = fmt.Sprintf(r.flag, list)
		merged = append(merged, r)
	}
	return merged
}

// flagTable formats flags, sorted by name; those with a dot come last.
func flagTable(rows []row) string {
	dots := func(r row) int { return min(1, strings.Count(r.flag, ".")) }
	text := "\n| flag | default | meaning |\n|---|---|---|\n"
	for _, r := range slices.SortedFunc(slices.Values(rows), func(a, b row) int {
		return cmp.Or(dots(a)-dots(b), strings.Compare(a.flag, b.flag))
	}) {
		text += fmt.Sprintf("| `--%s` | %s | %s |\n",
			r.flag, escape.Replace(r.fallback), escape.Replace(r.usage))
	}
	return text + "\n"
}

// hasRow reports whether a command is listed in the help, and is more than a group of others. A
// group with the command list does the same as that command.
func hasRow(c program.Named) bool {
	return !c.IsHidden && c.Action != nil && c.Command.Command("list") == nil
}

// commandTable has a synopsis and a sentence for each command that has a row.
func commandTable(commands []*cli.Command, omitted []row) string {
	text := "\n| command | purpose |\n|---|---|\n"
	for _, c := range program.Walk(commands...) {
		if !hasRow(c) {
			continue
		}
		synopsis := strings.TrimSpace(strings.Join(c.Path, " ") + " " + c.ArgsUsage)
		var own []string
		for _, r := range without(describeAll(c.Flags), omitted) {
			own = append(own, "--"+r.flag)
		}
		if len(own) > 0 {
			synopsis += " [" + strings.Join(own, " ") + "]"
		}
		text += fmt.Sprintf("| `%s` | %s |\n", escape.Replace(synopsis), c.Usage)
	}
	return text + "\n"
}
