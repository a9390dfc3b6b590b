package dev

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program"
	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestListsAreWholeInJSONAndTablesNameTheRest(t *testing.T) {
	t.Parallel()
	path := write(t, t.TempDir(), "shop.lua", `local rows = state.map("rows")
return { name = "shop", version = 1, commands = { fill = function()
  for i = 1, 120 do rows:set(i, 1) emit("set", i) timer.at(ctx.time() + 1e9, "fill") end
end } }`)
	for output, counts := range map[string]map[string]int{
		"json":  {`"key":`: 120, `"due":`: 120, `"topic":`: 120},
		"table": {"export rows prints all": 1, "timers list prints all": 1, "all are printed": 1},
	} {
		var out strings.Builder
		in := strings.NewReader("fill\nstate rows\ntimers\nevents\n")
		code := tidelock(t.Context(), program.Streams{In: in, Out: &out, Err: t.Output()}, "dev", path,
			"--timeout", "1m", "--output", output)
		for text, want := range counts {
			if got := strings.Count(out.String(), text); code != exit.OK || got != want {
				t.Errorf("%s: got code %d and %s %d times, want %d", output, code, text, got, want)
			}
		}
	}
}
