package test

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting"
	"github.com/tidelock-raft/tidelock/scripting/luatest"
)

// noteTimers makes the next test of a file add its failed timers to a row: the first of each
// command, code and fate.
func noteTimers(f *luatest.File, x *row) {
	noted := map[string]bool{}
	f.OnFailedTimer = func(t scripting.FailedTimer) {
		if outcome := luatest.TimerOutcome(t); !noted[outcome] {
			noted[outcome] = true
			x.Timers = append(x.Timers, fmt.Sprintf("the timer of %s has failed, and %s: %v", t.Command,
				t.Consequence(), &t.Failure))
		}
	}
}
