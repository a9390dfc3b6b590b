package rules

import (
	"context"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"time"
)

// rule is a promise of the product, with the clients that put it to the test.
type rule struct {
	name, says string
	// clients run until their context ends, each with its own random numbers.
	clients []client
	// probe, if set, runs whenever the truth has settled, and again every probePause.
	probe client
	check func(*History, *Verdict)
}

type client func(*Workload, context.Context, *rand.Rand)

// rules returns the rules that apply. Each has a file of its own.
func (h *History) rules() []rule {
	if h.Named != nil {
		return []rule{ledgerRule(), backupRule(), copyRule(), outsideRule()}
	}
	return []rule{
		ledgerRule(), meaningRule(), backupRule(), streamRule(), readyRule(), refusalRule(),
		followRule(), findingRule(),
	}
}

// A Verdict keeps far more violations than its error shows, because a caller may first delete those
// that it knows.
const maxViolations, shownViolations = 1000, 5

// Verdict is the result of one checker.
type Verdict struct {
	Rule, Says string
	Judged     map[string]int // how many observations of each kind were compared with the rule
	Violations []string       // the first ones

	start time.Time
}

// Check runs all checkers.
func (h *History) Check() []Verdict {
	var verdicts []Verdict
	for _, r := range h.rules() {
		v := Verdict{Rule: r.name, Says: r.says, Judged: map[string]int{}, start: h.Start}
		r.check(h, &v)
		verdicts = append(verdicts, v)
	}
	return verdicts
}

// Err returns the violations with the sentence of the rule, or nil.
func (v Verdict) Err() error {
	if len(v.Violations) == 0 {
		return nil
	}
	shown := v.Violations[:min(len(v.Violations), shownViolations)]
	return fmt.Errorf("%s\n  %s", v.Says, strings.Join(shown, "\n  "))
}

// Summary lists what was judged.
func (v Verdict) Summary() string {
	var parts []string
	for _, kind := range slices.Sorted(maps.Keys(v.Judged)) {
		parts = append(parts, fmt.Sprint(v.Judged[kind], " ", kind))
	}
	return strings.Join(parts, ", ")
}

// judge counts an observation of some kind, and records a violation unless the rule holds.
func (v *Verdict) judge(kind string, holds bool, at time.Time, format string, args ...any) {
	v.Judged[kind]++
	if !holds {
		v.fail(at, format, args...)
	}
}

func (v *Verdict) fail(at time.Time, format string, args ...any) {
	if len(v.Violations) < maxViolations {
		v.Violations = append(v.Violations,
			fmt.Sprintf("%.3fs: %s", at.Sub(v.start).Seconds(), fmt.Sprintf(format, args...)))
	}
}
