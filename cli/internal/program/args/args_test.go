package args

import (
	"errors"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func rootForTest() *cli.Command {
	target := &cli.IntFlag{Name: "target", Aliases: []string{"t"}}
	stale := &cli.BoolFlag{Name: "stale"}
	return &cli.Command{
		Flags: []cli.Flag{&cli.BoolFlag{Name: "version"}},
		Subcommands: []*cli.Command{
			{Name: "put", Flags: []cli.Flag{target}},
			{Name: "get", Aliases: []string{"g"}, Flags: []cli.Flag{target, stale}},
			{Name: "node", Flags: []cli.Flag{
				&cli.StringFlag{Name: "store"}, &cli.StringFlag{Name: "store.wal.size"},
				&cli.StringFlag{Name: "store.wal.sync"},
			}, Subcommands: []*cli.Command{{Name: "config"}}, Action: cli.ShowSubcommandHelp},
			{Name: "bench", Flags: []cli.Flag{&cli.StringFlag{Name: "stale"}}},
			{Name: "cluster", Subcommands: []*cli.Command{{Name: "add", Flags: []cli.Flag{target}}}},
		},
	}
}

func TestWordsAreSorted(t *testing.T) {
	for _, c := range []struct{ words, want string }{
		{"", ""},
		{"put x 2", "put -- x 2"},
		{"put x 2 --target 3", "put --target=3 -- x 2"},
		{"put x --target=3 2", "put --target=3 -- x 2"},
		{"put -t 3 x 2", "put --target=3 -- x 2"},
		{"put x -- —target", "put -- x —target"},
		{"put x —2", "put -- x —2"},
		{"--target 3 put x 2", "put --target=3 -- x 2"},
		{"get x --stale", "get --stale -- x"},
		{"get --stale x", "get --stale -- x"},
		{"g --stale=false x", "g --stale=false -- x"},
		{"put x -- --target 3", "put -- x --target 3"},
		{"put -- -- x", "put -- -- x"},
		{"put x -5", "put -- x -5"},
		{"put x -0.5e3 -", "put -- x -0.5e3 -"},
		{"put --target -5 x", "put --target=-5 -- x"},
		{"put help put", "put -- help put"},
		{"help put", "put --help"},
		{"help", "--help"},
		{"-h", "--h"},
		{"--version", "--version"},
		{"cluster add 4 --target 1", "cluster add --target=1 -- 4"},
		{"--target 1 cluster add 4", "cluster add --target=1 -- 4"},
		{"--stale get x", "get --stale -- x"}, // bench has the flag too, with a value
		{"--stale get put", "get --stale -- put"},
		{"--stale x bench", "bench --stale=x"},
		{"--stale get bench", "bench --stale=get"},
		{"node config", "node config"},
		{"node 2", "node -- 2"},
		{"node --store.wal.size 4MiB --store wal", "node --store.wal.size=4MiB --store=wal"},
	} {
		got, err := sorted(append([]string{"prog"}, strings.Fields(c.words)...))
		if err != nil {
			t.Errorf("%s: %v", c.words, err)
		} else if want := strings.Fields("prog " + c.want); !equal(got, want) {
			t.Errorf("%s: got %q, want %q", c.words, got, want)
		}
	}
}

func equal(a, b []string) bool { return strings.Join(a, "\x00") == strings.Join(b, "\x00") }

func TestUnsortableWordsAreUsageErrors(t *testing.T) {
	for _, c := range []struct{ words, want string }{
		{"colour x", `unknown command "colour"; commands: put, get, node, bench, cluster`},
		{"gte x", `unknown command "gte"; did you mean prog get?`},
		{"node cnofig", `unknown command "cnofig"; did you mean prog node config?`},
		{"--targt 3 put x", "unknown flag --targt; did you mean --target?"},
		{"cluster x", `unknown command "x"; commands: add`},
		{"put x 2 —target=3", "—target=3 begins with a typographic dash; write --target=3, or put -- " +
			"before it if it is an argument"},
		{"put x --target", "--target needs a value"},
		{"put x --colour red", "unknown flag --colour of put; flags: --target"},
		{"put x --config a", "unknown flag --config of put; name a node's file in RAFT_CONFIG"},
		{"put x -6FIt", "unknown flag --6FIt of put; if it is an argument, put -- before it"},
		{"--colour", "unknown flag --colour; flags: --version"},
		{"cluster --target 3", "unknown flag --target of cluster"},
		{"node --stor wal", "unknown flag --stor of node; did you mean --store?"},
		{"node --store.wal.x 1",
			"unknown flag --store.wal.x of node; flags: --store.wal.size, --store.wal.sync"},
	} {
		_, err := sorted(append([]string{"prog"}, strings.Fields(c.words)...))
		if !errors.Is(err, exit.ErrUsage) || err.Error() != c.want {
			t.Errorf("%s: got %v, want %s", c.words, err, c.want)
		}
	}
}

// FuzzSort checks that Read adds at most a double hyphen, and keeps the words after one.
func FuzzSort(f *testing.F) {
	f.Add("put x 2 --target 3")
	f.Add("get -- --stale x")
	f.Fuzz(func(t *testing.T, line string) {
		words := append([]string{"prog"}, strings.Fields(line)...)
		got, err := sorted(words)
		if err != nil {
			return
		}
		if len(got) > len(words)+1 {
			t.Errorf("%q: got %q", words, got)
		}
		_, behind, _ := strings.Cut(strings.Join(words, " "), " -- ")
		if !strings.HasSuffix(strings.Join(got, " "), behind) {
			t.Errorf("%q: got %q", words, got)
		}
	})
}

// sorted reads words without environment variables.
func sorted(words []string) ([]string, error) {
	_, line, err := Read(rootForTest(), words, func(string) (string, bool) { return "", false })
	return line, err
}
