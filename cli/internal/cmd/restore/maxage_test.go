package restore

import (
	"strings"
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/program/exit"
)

func TestPlanFailsForAStateOlderThanMaxAge(t *testing.T) {
	path, _ := setOf(t, 2, 1)
	for flags, want := range map[string]struct {
		code exit.Code
		text string
	}{
		"--plan --max-age 2h":  {exit.OK, "OK machines=2"},
		"--plan --max-age 59m": {exit.Unhealthy, "machine m1: FAILED: the newest state is 1h"},
		"--plan --max-age 0s":  {exit.Usage, "--max-age must be positive"},
		"--max-age 2h":         {exit.Usage, "--max-age needs --plan"},
	} {
		code, out := runLine(append(strings.Fields(flags), path)...)
		if code != want.code || !strings.Contains(out, want.text) {
			t.Errorf("%s: got code %d, %s", flags, code, out)
		}
	}
}
