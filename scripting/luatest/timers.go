package luatest

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/scripting"
)

// TimerOutcome returns the name under which a Tally counts the failure of a timer, such as
// timer_held:charge:no_funds. It is empty for a crash, which fails a test.
func TimerOutcome(t scripting.FailedTimer) string {
	if IsCrash(&t.Failure) {
		return ""
	}
	return fmt.Sprintf("timer_%s:%s:%s", t.Fate, t.Command, t.Failure.Code)
}

// timerFailed keeps the failure of a timer that has not crashed.
func (w *world) timerFailed(t scripting.FailedTimer) {
	if !IsCrash(&t.Failure) && len(w.failedTimers) < maxEvents {
		w.failedTimers = append(w.failedTimers, t)
	}
}

// reportTimers passes on the failures of timers that the test has not read.
func (r *run) reportTimers() {
	if report := r.suite.file.OnFailedTimer; report != nil {
		for _, t := range r.failedTimers {
			report(t)
		}
	}
}
