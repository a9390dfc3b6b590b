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

	"github.com/tidelock-raft/tidelock/cli/client"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/node"
	_ "github.com/tidelock-raft/tidelock/plugins/standard"
)

//go:generate go test . -run TestManualListsCommandsAndFlags -rewrite

var rewrite = flag.Bool("rewrite", false, "write the tables of docs/cli.md")

// manual is the page whose tables are generated; each table stands between two lines.
const (
	manual    = "../docs/cli.md"
	partBegin = "<!-- %s: begin; written by `go generate ./cli` -->\n"
	partEnd   = "<!-- %s: end -->\n"
)

// TestManualListsCommandsAndFlags compares docs/cli.md with the programs.
func TestManualListsCommandsAndFlags(t *testing.T) {
	content, err := os.ReadFile(manual)
	if err != nil {
		t.Fatal(err)
	}
	page := string(content)
	s := program.Streams{}
	nodes := node.New("raft-node", s)
	tools := command(s)
	tools.Subcommands = slices.DeleteFunc(tools.Subcommands, func(c *cli.Command) bool {
		return c.Name == "node" || c.Name == "client"
	})
	for _, part := range []struct{ name, text string }{
		{"raft-node", nodeTable(nodes)},
		{"raft-client", commandTable(client.New("raft-client", s), nodes)},
		{"tidelock", commandTable(tools, nodes)},
	} {
		begin, end := fmt.Sprintf(partBegin, part.name), fmt.Sprintf(partEnd, part.name)
		before, rest, begins := strings.Cut(page, begin)
		old, after, ends := strings.Cut(rest, end)
		if !begins || !ends {
			t.Fatalf("%s has no line %q with a line %q behind it", manual, begin, end)
		}
		if old != part.text && !*rewrite {
			t.Errorf("the part %s is not that of the program; run go generate ./cli", part.name)
		}
		page = before + begin + part.text + end + after
	}
	if *rewrite {
		if err := os.WriteFile(manual, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

// row is a flag in a table. Commands whose flags are equal share it.
type row struct{ flag, fallback, usage string }

var (
	// placeholder matches the word of a usage that stands for the value.
	placeholder = regexp.MustCompile("`([^`]+)`")
	// typeName matches the type behind the usage of a plugin's option.
	typeName = regexp.MustCompile(" \\(`\\w+`\\)$")
	escape   = strings.NewReplacer("`", "", "|", `\|`, "<", `\<`)
)

func describe(f cli.Flag) row {
	doc := f.(cli.DocGenerationFlag)
	r := row{flag: "--" + f.Names()[0], usage: doc.GetUsage()}
	if doc.TakesValue() {
		r.fallback = escape.Replace(strings.Trim(cmp.Or(doc.GetDefaultText(), doc.GetValue()), `"`))
		if found := placeholder.FindStringSubmatch(r.usage); found != nil {
			r.flag += " " + found[1]
		}
	}
	r.usage = escape.Replace(typeName.ReplaceAllString(r.usage, ""))
	return r
}

// table formats flags, sorted by name; those of plugins come last.
func table(rows []row) string {
	slices.SortFunc(rows, func(a, b row) int {
		if ofPlugin := strings.Contains(a.flag, "."); ofPlugin != strings.Contains(b.flag, ".") {
			return map[bool]int{false: -1, true: 1}[ofPlugin]
		}
		return cmp.Or(strings.Compare(a.flag, b.flag), strings.Compare(a.usage, b.usage))
	})
	text := "\n| flag | default | |\n|---|---|---|\n"
	for _, r := range rows {
		text += fmt.Sprintf("| `%s` | %s | %s |\n", r.flag, r.fallback, r.usage)
	}
	return text + "\n"
}

// pluginFlag matches the flag of a plugin's option, such as --store.wal.segment BYTES.
var pluginFlag = regexp.MustCompile(`^--(\w+)\.(\w+)\.(.*)$`)

// nodeTable lists the flags of a node. An option that several plugins of a kind have in common is
// listed once, with PLUGIN for their names.
func nodeTable(c *cli.Command) string {
	plugins := map[row][]string{} // that have an option
	var rows []row
	for _, f := range c.Flags {
		r := describe(f)
		if name := pluginFlag.FindStringSubmatch(r.flag); name != nil {
			r.flag = fmt.Sprintf("--%s.PLUGIN.%s", name[1], name[3])
			plugins[r] = append(plugins[r], name[2])
			continue
		}
		rows = append(rows, r)
	}
	for r, names := range plugins {
		if len(names) == 1 {
			r.flag = strings.Replace(r.flag, "PLUGIN", names[0], 1)
		} else {
			r.usage = strings.Join(names, ", ") + ": " + r.usage
		}
		rows = append(rows, r)
	}
	return table(rows)
}

// leaf is a command that does something itself.
type leaf struct {
	name string
	*cli.Command
}

func leaves(prefix string, c *cli.Command) (list []leaf) {
	for _, sub := range c.Subcommands {
		name := strings.TrimSpace(prefix + " " + sub.Name)
		if len(sub.Subcommands) == 0 || len(sub.Flags) > 0 {
			list = append(list, leaf{name, sub})
		}
		list = append(list, leaves(name, sub)...)
	}
	return list
}

// common are the flags that are not listed beside each command.
var common = []string{
	"endpoints", "context", "target", "cluster", "timeout", "output", "on-machine",
	"user", "password-file", "token-file",
	"tls", "tls.ca", "tls.cert", "tls.key", "tls.name",
}

// maxOwners is the number of commands that the row of a flag names at most.
const maxOwners = 12

// commandTable lists the commands of a program, and then their flags but those of a node, which
// restore takes as well.
func commandTable(root, node *cli.Command) string {
	owners, meanings := map[row][]string{}, map[string]int{}
	for _, c := range leaves("", root) {
		for _, f := range c.Flags {
			if f.(cli.VisibleFlag).IsVisible() {
				owners[describe(f)] = append(owners[describe(f)], c.name)
			}
		}
	}
	for _, f := range node.Flags {
		delete(owners, describe(f))
	}
	for r := range owners {
		meanings[strings.Fields(r.flag)[0]]++
	}
	text := "\n| command | | its own flags |\n|---|---|---|\n"
	for _, c := range leaves("", root) {
		var own []string
		for _, f := range c.Flags {
			name := f.Names()[0]
			if len(owners[describe(f)]) > 0 && !slices.Contains(common, name) {
				own = append(own, "`--"+name+"`")
			}
		}
		usage := escape.Replace(strings.TrimSpace(c.name + " " + c.ArgsUsage))
		text += fmt.Sprintf("| `%s` | %s | %s |\n", usage, c.Usage, strings.Join(own, " "))
	}
	var rows []row
	for r, names := range owners {
		if meanings[strings.Fields(r.flag)[0]] > 1 && len(names) <= maxOwners {
			r.usage += " (" + strings.Join(names, ", ") + ")"
		}
		rows = append(rows, r)
	}
	return text + table(rows)
}
