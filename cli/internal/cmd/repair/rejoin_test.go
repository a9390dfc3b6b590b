package repair

import (
	"context"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

// TestRejoinUsage checks that rejoin requires exactly one data directory.
func TestRejoinUsage(t *testing.T) {
	for words, want := range map[string]string{
		"":             "0 arguments given, want DIR",
		"a b":          "2 arguments given, want DIR",
		t.TempDir():    "is not the data directory of a node",
		"--output x a": "--output",
	} {
		var out strings.Builder
		s := program.Streams{Out: &out, Err: &out}
		root := &cli.Command{Name: "prog", Subcommands: []*cli.Command{NewRejoin(s)}}
		line := append([]string{"prog", "rejoin"}, strings.Fields(words)...)
		code := program.Run(context.Background(), s, root, line)
		if code != exit.Usage || !strings.Contains(out.String(), want) {
			t.Errorf("%q: got code %d, %s", words, code, out.String())
		}
	}
}
