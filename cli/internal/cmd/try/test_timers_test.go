package try

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestTimersThatFailAreListed(t *testing.T) {
	dir := t.TempDir()
	for name, text := range map[string]string{
		"rent.lua": `return { name = "rent", version = 1,
  commands = { start = function(chains) timer.at(0, "charge", chains) end },
  internal = { charge = function(chains)
    if chains then timer.at(0, "charge") end
    fail("no_funds", "why")
  end } }`,
		"rent_test.lua": `return { workload = function() return { "start", true } end, tests = {
  series = function(t) t.call("start", true) end,
  single = function(t) t.call("start") end,
  read = function(t) t.call("start") t.advance(1) t.events("@timer") end } }`,
	} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	const failed = "\n      the timer of charge has failed, and it "
	for language, wanted := range map[string][]string{
		"8": {"series" + failed + "is held: no_funds: why\n", "single" + failed + "has ended",
			"1 timer_held:charge:no_funds"},
		"7": {"series" + failed + "is lost with the timers that it set", "1 timer_lost:charge:no_funds"},
	} {
		code, out, _ := command(t.Context(), dir, "--random", "1", "--language", language)
		for _, want := range wanted {
			if code != exit.OK || !strings.Contains(out, want) || strings.Contains(out, ": read") {
				t.Errorf("language %s: got %d %s\nwant %q", language, code, out, want)
			}
		}
	}
}
