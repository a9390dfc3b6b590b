package log

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
	"github.com/tidelock-raft/tidelock/scripting/gomachine"
)

func init() {
	gomachine.Register(gomachine.Spec{
		Name: "tally", State: 0,
		Commands: map[string]any{"put(key, value)": func(n *int, _, _ string) { *n++ }},
		Queries:  map[string]any{"puts": func(n *int) int { return *n }},
	})
}

func TestLogIsReplayedOnTheMachineOfItsDirectory(t *testing.T) {
	dir := dataDir(t, 0)
	for _, c := range []struct {
		recorded, line string
		code           exit.Code
		want           string
	}{
		{"tally", "replay DIR", exit.OK, `machine="tally version 1"`},
		{"tally", "replay DIR --to 7 --query puts", exit.OK, "2\n"},
		{"tally", "replay DIR --machine tally", exit.OK, `machine="tally version 1"`},
		{"tally", "replay DIR --machine lua", exit.Usage, "machine tally, but --machine is lua"},
		{"tally", "blame DIR x", exit.Usage, "machine tally does not report"},
		{"absent", "replay DIR", exit.Usage, "belong to machine absent, which this binary lacks"},
		{"absent", "show DIR", exit.OK, "put"},
		{"", "blame x --to 1 --target 2", exit.Failed, "no script is installed up to entry 1"},
		{"", "replay DIR", exit.OK, `machine="kv`},
		{"", "replay DIR --machine tally", exit.OK, `machine="tally version 1"`},
	} {
		identity := `{"format":1,"node":1,"cluster":"c","store":"wal","machine":"` + c.recorded + `"}`
		if err := os.WriteFile(filepath.Join(dir, "identity.json"), []byte(identity), 0o600); err != nil {
			t.Fatal(err)
		}
		if code, got := run(dir, "log "+c.line); code != c.code || !strings.Contains(got, c.want) {
			t.Errorf("%s of %q: got code %d, %s\nwant code %d, %s", c.line, c.recorded, code, got, c.code,
				c.want)
		}
	}
}
