package cli

import (
	"regexp"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/cmd/client"
	"github.com/tidelock-raft/tidelock/cli/internal/cmd/node"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// maxListed is the number of commands or flags that --help may list without a further heading.
const maxListed = 12

// maxHelpLines is the length of the longest --help.
const maxHelpLines = 60

func programNamed(name string, s program.Streams) *cli.Command {
	switch name {
	case "raft-node":
		return node.New(name, s)
	case "raft-client":
		return client.New(name, s)
	}
	return command(s)
}

// output runs a command line, and returns what it prints.
func output(t *testing.T, want exit.Code, words ...string) string {
	t.Helper()
	return outputOf(t, programNamed, want, words)
}

// outputOf is output for the program that a function returns.
func outputOf(
	t *testing.T, named func(string, program.Streams) *cli.Command, want exit.Code, words []string,
) string {
	t.Helper()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	if got := program.Run(t.Context(), s, named(words[0], s), words); got != want {
		t.Fatalf("%s: got the code %d, want %d: %s", words, got, want, &out)
	}
	return out.String()
}

// described memoizes programs. To make all flags takes longer than to print a help.
var described = sync.OnceValue(programs)

// forHelp is programNamed for a line that only asks for help, and so sets no flag.
func forHelp(name string, _ program.Streams) *cli.Command {
	at := slices.IndexFunc(described(), func(c *cli.Command) bool { return c.Name == name })
	return withSameFlags(described()[at])
}

// withSameFlags copies a command and those below it, because a run writes to them.
func withSameFlags(c *cli.Command) *cli.Command {
	c = new(*c)
	c.Flags, c.Subcommands = slices.Clip(c.Flags), slices.Clone(c.Subcommands)
	for i, sub := range c.Subcommands {
		c.Subcommands[i] = withSameFlags(sub)
	}
	return c
}

// helps memoizes help, because several tests read that of every command.
var helps = map[string]string{}

// help returns the full help of a command, whose path begins with the program.
func help(t *testing.T, path ...string) string {
	t.Helper()
	key := strings.Join(path, " ")
	if _, ok := helps[key]; !ok {
		helps[key] = outputOf(t, forHelp, exit.OK, append(slices.Clone(path), "--help-all"))
	}
	return helps[key]
}

func TestHelpIsShortAndSaysWhereTheRestIs(t *testing.T) {
	for _, c := range program.Walk(programs()...) {
		short := outputOf(t, forHelp, exit.OK, append(slices.Clone(c.Path), "--help"))
		if n := strings.Count(short, "\n"); n > maxHelpLines {
			t.Errorf("%s --help has %d lines, want at most %d", c.Path, n, maxHelpLines)
		}
		if isAll := short == help(t, c.Path...); isAll == strings.Contains(short, "--help-all") {
			t.Errorf("%s --help must name --help-all if and only if that has more:\n%s", c.Path, short)
		}
	}
}

func TestHelpHasTheUsualFlags(t *testing.T) {
	for _, c := range []struct{ command, shown, omitted string }{
		{"tidelock up", "--nodes --dir --script --store --transport", "--tick --store.wal.segment"},
		{"raft-node", "--id --peers --join --discover --data --backup --listen", "--transport.tls.ca"},
		{"tidelock restore", "--cluster --id --peers", "--tick"},
		{"raft-client get", "--prefix --read --endpoints --token-file", "--max-stale --tls.ca"},
		{"tidelock bench", "--clients --duration --rate --call", "--tls.ca"},
	} {
		text := output(t, exit.OK, strings.Fields(c.command+" --help")...)
		for flag := range strings.FieldsSeq(c.shown + " " + c.omitted) {
			want := slices.Contains(strings.Fields(c.shown), flag)
			if got := regexp.MustCompile(`(?m)^ +` + flag + ` `).MatchString(text); got != want {
				t.Errorf("%s --help lists %s: got %t, want %t", c.command, flag, got, want)
			}
		}
	}
}

func TestHelpListsEverythingInShortLists(t *testing.T) {
	section := regexp.MustCompile(`(?m)^(COMMANDS|(GLOBAL )?OPTIONS):\n`)
	heading := regexp.MustCompile(`(?m)^   \w[\w ,]*:\n`)
	for _, c := range program.Walk(programs()...) {
		listed := 0
		for _, text := range section.Split(help(t, c.Path...), -1)[1:] {
			for _, list := range heading.Split(text, -1) {
				n := len(strings.FieldsFunc(list, func(r rune) bool { return r == '\n' }))
				listed += n
				if n > maxListed {
					t.Errorf("%s --help lists %d entries without a heading:\n%s", c.Path, n, list)
				}
			}
		}
		if want := len(c.VisibleCommands()) + len(c.VisibleFlags()); listed <= want { // and --help
			t.Errorf("%s --help lists %d entries, want more than %d", c.Path, listed, want)
		}
	}
}

func TestHelpBeginsWithWhatIsUsedMost(t *testing.T) {
	for command, words := range map[string][]string{
		"tidelock":        {"start:", "new ", "dev ", "up ", "write scripts:", "call ", "other:"},
		"raft-client":     {"keys:", "put ", "get ", "keys ", "calls:", "cluster:", "access:"},
		"raft-client get": {"--prefix", "--read", "connection:", "--endpoints", "--tls "},
		"raft-node":       {"identity and peers:", "--id ", "addresses:", "logs:", "store wal:"},
	} {
		text := help(t, strings.Fields(command)...)
		for _, word := range words {
			var found bool
			if _, text, found = strings.Cut(text, "   "+word); !found {
				t.Errorf("%s --help lacks %q at its place in %q", command, word, words)
				break
			}
		}
	}
}

func TestTopHelpBeginsWithTheFirstSteps(t *testing.T) {
	text := output(t, exit.OK, "tidelock", "--help")
	head, _, _ := strings.Cut(text, "COMMANDS:")
	for _, want := range []string{
		"tidelock new ", "tidelock dev ", "tidelock up ", "docs/README.md", "/usr/share/doc/tidelock",
		"backup: tidelock cluster snapshot save --all",
	} {
		var found bool
		if _, head, found = strings.Cut(head, want); !found {
			t.Fatalf("the help lacks %q at its place:\n%s", want, text)
		}
	}
	for _, c := range command(program.Streams{}).VisibleCommands() {
		if !regexp.MustCompile(`(?m)(^     |, |also: )` + c.Name + `(  |,|$)`).MatchString(text) {
			t.Errorf("the help does not name the command %s", c.Name)
		}
	}
	const backup = "tidelock cluster snapshot save --all FILE   # a backup"
	if text := output(t, exit.OK, "raft-client", "--help"); !strings.Contains(text, backup) {
		t.Errorf("the help lacks %q:\n%s", backup, text)
	}
}

func TestHelpOfInsecureNamesTheRisk(t *testing.T) {
	text := help(t, "raft-node")
	if !regexp.MustCompile(`--insecure .*read and change all data`).MatchString(text) {
		t.Error(text)
	}
}

func TestHelpHasNoEmptyDefaultOrExampleOfAnotherProgram(t *testing.T) {
	empty := regexp.MustCompile(`.*\(default: "?(push|default|false|none|0|0s)"?\)`)
	other := regexp.MustCompile(`(?m)^ {5}(raft-client|client|node) [a-z-].*`)
	for _, c := range program.Walk(command(program.Streams{})) {
		text := help(t, c.Path...)
		if line := empty.FindString(text) + other.FindString(text); line != "" {
			t.Errorf("%s: %s", c.Path, line)
		}
	}
}

func TestTidelockHasEveryCommandOfItsLinksAndNamesNoLink(t *testing.T) {
	all := programs()
	for _, c := range program.Walk(all[1:]...) {
		path := slices.Concat([]string{"tidelock"}, c.Path[1:])
		if c.Path[0] == "raft-node" {
			path = slices.Insert(path, 1, "node")
		}
		help(t, path...)
	}
	link := regexp.MustCompile(`.*raft-(client|node).*`)
	for _, c := range program.Walk(all[0]) {
		if line := link.FindString(help(t, c.Path...)); line != "" {
			t.Errorf("%s: %s", c.Path, line)
		}
	}
}

func TestExamplesOfTheLinksNameTidelock(t *testing.T) {
	for _, c := range program.Walk(programs()[1:]...) {
		if strings.Contains(c.Description, c.Path[0]) {
			t.Errorf("%s:\n%s", c.Path, c.Description)
		}
	}
}

func TestHelpListsEachJobOnce(t *testing.T) {
	for _, root := range programs() {
		paths := map[string][]string{} // by purpose
		for _, c := range program.Walk(root) {
			if c.IsHidden {
				continue
			}
			if other := paths[c.Usage]; other != nil {
				t.Errorf("%s and %s both %s", other, c.Path, c.Usage)
			}
			paths[c.Usage] = c.Path
		}
	}
	for _, line := range []string{
		"tidelock client", "tidelock up down", "tidelock cluster recover", "tidelock set",
		"raft-client script check",
	} {
		path := strings.Fields(line)
		help(t, path...) // it still exists
		listed := regexp.MustCompile(`(?m)^ +(\w+, )?` + path[len(path)-1] + `  `)
		if listed.MatchString(help(t, path[:len(path)-1]...)) {
			t.Errorf("the help lists %s", line)
		}
	}
}
