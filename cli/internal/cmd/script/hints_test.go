package script

import (
	"testing"

	"github.com/tidelock-raft/tidelock/cli/internal/connect"
)

func TestHintOfAWarningNamesTheMachine(t *testing.T) {
	for _, c := range []struct{ machine, warning, want string }{
		{"m", "see raft-client timers list", "see tidelock timers list --on-machine m"},
		{"m", "raft-client: see raft-client calls list",
			"raft-client: see tidelock calls list --on-machine m"},
		{"m", "the schedule ends", "the schedule ends"},
		{"", "see raft-client timers list", "see tidelock timers list"},
	} {
		if got := withMachine(c.warning, connect.Options{OnMachine: c.machine}); got != c.want {
			t.Errorf("got %q, want %q", got, c.want)
		}
	}
}
