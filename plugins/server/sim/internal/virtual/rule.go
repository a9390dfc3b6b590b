package virtual

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Rule names a property that a simulator checks.
type Rule string

// RuleRuns is the rule that a node starts with what a crash has left, and never stops by itself.
const RuleRuns Rule = "runs"

// Violation is the violation of a rule.
type Violation struct {
	Rule Rule
	what string
	at   core.Instant
}

// Error describes the violation.
func (v *Violation) Error() string {
	return fmt.Sprintf("%s violated at %.3f s: %s", v.Rule, float64(v.at)/1e9, v.what)
}

// Fail reports the violation of a rule. Later violations are ignored.
func (w *World) Fail(r Rule, format string, args ...any) {
	if w.Violation == nil {
		w.Violation = &Violation{r, fmt.Sprintf(format, args...), w.now}
		w.Logf("%v", w.Violation)
	}
}

// Must reports an error of the production code that no fault explains.
func (w *World) Must(err error) {
	if err != nil {
		w.Fail(RuleRuns, "%v", err)
	}
}
