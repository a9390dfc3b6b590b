package try

import (
	"fmt"
	"slices"
	"strings"

	"github.com/tidelock-raft/tidelock/core/quote"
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

// noteWarnings makes the next test of a file add its warnings to a row, each once.
func noteWarnings(f *luatest.File, x *row) {
	f.OnWarning = func(text string) {
		if text = "warning: " + text; !slices.Contains(x.Warnings, text) {
			x.Warnings = append(x.Warnings, text)
		}
	}
}

// nameNotReached reports the timers that the tests in the last rows have not reached.
func (r *reporter) nameNotReached(f *luatest.File) error {
	what := f.Reach.NotReached()
	r.rows[len(r.rows)-1].NotReached = what
	if r.quiet || len(what) == 0 {
		return nil
	}
	_, err := quote.Fprintf(r.out, "note  %s: did not reach %s\n", f.Machine.Name,
		strings.Join(what, ", "))
	return err
}
