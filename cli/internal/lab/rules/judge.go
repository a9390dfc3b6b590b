package rules

import (
	"maps"
	"slices"
	"sync"
	"time"
)

// Judge collects the verdict of a checker that judges each observation at once. Its methods may be
// called from several goroutines.
type Judge struct {
	mu      sync.Mutex
	verdict Verdict
}

// NewJudge returns the judge of a rule. Violations are dated from start.
func NewJudge(rule, says string, start time.Time) *Judge {
	return &Judge{verdict: Verdict{Rule: rule, Says: says, Judged: map[string]int{}, start: start}}
}

// Holds counts an observation of some kind, and records a violation unless the rule holds.
func (j *Judge) Holds(kind string, holds bool, format string, args ...any) {
	j.mu.Lock()
	defer j.mu.Unlock()
	j.verdict.judge(kind, holds, time.Now(), format, args...)
}

// Succeeds is Holds for a step that must not fail.
func (j *Judge) Succeeds(kind string, err error) { j.Holds(kind, err == nil, "%s: %v", kind, err) }

// IsViolated reports whether a violation was recorded.
func (j *Judge) IsViolated() bool { return len(j.Verdict().Violations) > 0 }

// Verdict returns a copy of the verdict so far.
func (j *Judge) Verdict() Verdict {
	j.mu.Lock()
	defer j.mu.Unlock()
	v := j.verdict
	v.Judged, v.Violations = maps.Clone(v.Judged), slices.Clone(v.Violations)
	return v
}
