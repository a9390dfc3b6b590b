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

// help returns the help of a command, whose path begins with the program.
func help(t *testing.T, path ...string) string {
	t.Helper()
	var out strings.Builder
	s := program.Streams{Out: &out, Err: &out}
	for _, root := range programs() {
		if root.Name == path[0] && program.Run(t.Context(), s, root,
			append(slices.Clone(path), "--help")) != exit.OK {
			t.Fatalf("%s --help: %s", path, &out)
		}
	}
	return out.String()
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
