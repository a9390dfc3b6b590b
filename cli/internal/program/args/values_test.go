package args

import (
	"errors"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestValuesAreReadOneWayOrRefused(t *testing.T) {
	flags := map[string]cli.Flag{
		"time": &cli.DurationFlag{}, "int": &cli.IntFlag{}, "index": &cli.Uint64Flag{Usage: "`ID`"},
		"id": NodeID(&cli.Uint64Flag{}), "switch": &cli.BoolFlag{},
		"text": &cli.StringFlag{}, "ints": &cli.IntSliceFlag{}, "float": &cli.Float64Flag{},
		"node": NodeID(&cli.StringFlag{}),
	}
	for _, c := range []struct{ flag, text, want string }{
		{"time", "1m30s", "1m30s"}, {"time", "0", "0"},
		{"time", "2 minutes", `--x must be a duration such as 500ms or 10s, got "2 minutes"`},
		{"time", "10", `--x must be a duration such as 500ms or 10s, got "10"`},
		{"time", "1,5s", `--x must be a duration such as 500ms or 10s, got "1,5s"`},
		{"int", "+5", "5"}, {"int", "-010", "-10"}, {"int", "000", "0"},
		{"int", "1_000", `--x must be an integer such as 1000, got "1_000"`},
		{"int", "0x10", `--x must be an integer such as 1000, got "0x10"`},
		{"int", "1,000", `--x must be an integer such as 1000, got "1,000"`},
		{"int", "1.000", `--x must be an integer such as 1000, got "1.000"`},
		{"int", "", `--x must be an integer such as 1000, got ""`},
		{"ints", "1, 010 64", "1,10,64"},
		{"ints", "1,0x10", `--x must be a list of integers such as 1,64, got "1,0x10"`},
		{"float", "1,5", `--x must be a number such as 1.5, got "1,5"`},
		{"id", "010", "10"}, {"id", "node2", "2"}, {"id", "0", "0"}, {"index", "010", "10"},
		{"id", "-1", `--x must be a non-negative integer such as 2, got "-1"`},
		{"index", "node2", `--x must be a non-negative integer such as 2, got "node2"`},
		{"switch", "TRUE", "TRUE"}, {"switch", "0", "0"},
		{"switch", "yes", `--x must be true or false, got "yes"`},
		{"switch", "maybe", `--x must be true or false, got "maybe"`},
		{"text", " a ", " a "}, {"node", "node2", "2"}, {"text", "node2", "node2"},
	} {
		got, err := Value(flags[c.flag], "--x", c.text)
		if err != nil {
			got = err.Error()
		}
		if got != c.want || err != nil && !errors.Is(err, exit.ErrUsage) {
			t.Errorf("%s %q: got %s, want %s", c.flag, c.text, got, c.want)
		}
	}
}

func TestListsAsPeopleWriteThem(t *testing.T) {
	for text, want := range map[string]string{
		"1,2,3": "1,2,3", "1,2, 3": "1,2,3", "1 2 3": "1,2,3", "1;2;3;": "1,2,3", " 1,2,\n3,\n": "1,2,3",
		"2 = b:9002, 3= c:9003": "2=b:9002,3=c:9003", "": "", ",": "",
	} {
		if got := List(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
	for text, want := range map[string]string{
		"h:1": "h:1", "http://h:1/": "h:1", "HTTP://h:1": "h:1", "tcp://h:1": "h:1",
		"https://h:1": "https://h:1", "h:1/": "h:1/",
	} {
		if got := Address(text); got != want {
			t.Errorf("%q: got %q, want %q", text, got, want)
		}
	}
}

// TestEnvironmentReadsAsTheCommandLine also checks that flags override variables.
func TestEnvironmentReadsAsTheCommandLine(t *testing.T) {
	for _, c := range []struct{ words, time, target, want string }{
		{"get x", "1s", "1", "p get -- x"},
		{"get x", "", "node2", "p get --target=2 -- x"},
		{"get x --timeout 2s", "1s", "", "p get --timeout=2s -- x"},
		{"get x", "1 sec", "", `T must be a duration such as 500ms or 10s, got "1 sec"`},
		{"get x", "10", "", `T must be a duration such as 500ms or 10s, got "10"`},
	} {
		root := &cli.Command{Subcommands: []*cli.Command{{Name: "get", Flags: []cli.Flag{
			&cli.DurationFlag{Name: "timeout", EnvVars: []string{"T"}},
			NodeID(&cli.Uint64Flag{Name: "target", EnvVars: []string{"N"}}),
		}}}}
		typed, line, err := Read(root, strings.Fields("p "+c.words), func(name string) (string, bool) {
			return map[string]string{"T": c.time, "N": c.target}[name], true
		})
		got := strings.Join(line, " ")
		if err != nil {
			got = err.Error()
		}
		if got != c.want || strings.Contains(strings.Join(typed, " "), "--target") {
			t.Errorf("%s, T=%s, N=%s: got %s, typed %q, want %s", c.words, c.time, c.target, got, typed,
				c.want)
		}
	}
}
