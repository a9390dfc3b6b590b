package program

import (
	"cmp"
	"io"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestAdviceRewritesOnlyCommands(t *testing.T) {
	root := &cli.Command{Name: "tidelock", Subcommands: []*cli.Command{
		{Name: "client", Subcommands: []*cli.Command{{Name: "machine"}, {Name: "status"}}},
		{Name: "machine"}, {Name: "status"},
		{Name: "node", Flags: []cli.Flag{&cli.IntFlag{Name: "id"}}},
	}}
	s := Streams{substitutes: newSubstitutes(func() *cli.Command { return root }, "/bin/pigeon.exe")}
	for text, want := range map[string]string{ // "": unchanged
		"see raft-client status.":   "see pigeon status.",
		"(raft-client\n  status)":   "(pigeon\n  status)",
		"raft-node --id 4 --join 1": "pigeon node --id 4 --join 1",
		"raft-client machine drop raft-node --confirm raft-node": "pigeon machine drop " +
			"raft-node --confirm raft-node",
		"--data raft-node --id 1":  "",
		"/srv/raft-node --id 1":    "",
		"host raft-client is up":   "",
		`["raft-client","status"]`: "",
	} {
		var got strings.Builder
		n, err := io.WriteString(s.Advice(&got), text)
		if want = cmp.Or(want, text); got.String() != want || n != len(text) || err != nil {
			t.Errorf("got %q, %d, %v, want %q, %d", &got, n, err, want, len(text))
		}
	}
}
