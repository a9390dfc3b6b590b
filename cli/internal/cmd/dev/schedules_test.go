package dev

import (
	"os"
	"path/filepath"
	"testing"
)

// TestTimeReachesATimerBehindASchedule has a schedule make up more runs than maxFirings entries
// hold.
func TestTimeReachesATimerBehindASchedule(t *testing.T) {
	t.Parallel()
	path := filepath.Join(t.TempDir(), "far.lua")
	const script = `local rung = state.value("rung", false)
return { name = "far", version = 1,
  commands = { arm = function() timer.at(ctx.time() + 75 * 864e5, "ring") end },
  queries = { rung = function() return rung:get() end },
  internal = { ring = function() rung:set(true) end, tick = function() end },
  schedules = { tick = { "* * * * *", catch_up = true } } }`
	if err := os.WriteFile(path, []byte(script), 0o600); err != nil {
		t.Fatal(err)
	}
	replay(t, `far> arm
OK
far> time +76d
it is …
far> rung
true
`, "--bind", ownHost(), path)
}
