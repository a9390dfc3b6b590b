package cli

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/exit"
	"github.com/tidelock-raft/tidelock/cli/internal/program"
)

// maxListed is the number of commands or flags that --help may list without a further heading.
const maxListed = 12

// maxHelpLines is the length of the longest --help.
const maxHelpLines = 60

// output runs a command line, and returns what it prints.
func output(t *testing.T, want exit.Code, words ...string) string {
	t.Helper()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	for _, root := range programs() {
		if root.Name != words[0] {
			continue
		}
		if got := program.Run(t.Context(), s, root, words); got != want {
			t.Fatalf("%s: got the code %d, want %d: %s", words, got, want, &out)
		}
	}
	return out.String()
}

// help returns the full help of a command, whose path begins with the program.
func help(t *testing.T, path ...string) string {
	t.Helper()
	return output(t, exit.OK, append(slices.Clone(path), "--help-all")...)
}

func TestHelpIsShortAndSaysWhereTheRestIs(t *testing.T) {
	for _, c := range program.Walk(programs()...) {
		short := output(t, exit.OK, append(slices.Clone(c.Path), "--help")...)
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
		{"raft-node", "--id --peers --join --data --listen --advertise", "--transport.tls.ca"},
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

func TestCommandAtTheWrongLevelIsPointedToItsPlace(t *testing.T) {
	for line, want := range map[string]string{
		"tidelock call hit /home": "did you mean tidelock client call?",
		"tidelock status":         "did you mean tidelock client status, or tidelock client cluster",
		"raft-client why":         "did you mean raft-client cluster why?",
		"tidelock paint":          "commands: node, client, ",
	} {
		if got := output(t, exit.Usage, strings.Fields(line)...); !strings.Contains(got, want) {
			t.Errorf("%s: got %q, want %q", line, got, want)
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
		"tidelock":        {"run a cluster:", "write scripts:", "inspect:", "repair:", "other:"},
		"raft-client":     {"keys:", "put,", "get ", "keys ", "calls:", "cluster:", "access:"},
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
