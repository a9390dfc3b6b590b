package script

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

func TestHintOfAWarningNamesTheMachine(t *testing.T) {
	for _, c := range []struct{ machine, warning, suffix string }{
		{"m", "see tidelock timers list", " --on-machine m"},
		{"m", "see tidelock calls list", " --on-machine m"},
		{"m", "the schedule ends", ""},
		{"", "see tidelock timers list", ""},
	} {
		got := withMachine(c.warning, connect.Options{OnMachine: c.machine})
		if want := c.warning + c.suffix; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}
