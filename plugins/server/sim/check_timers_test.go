package sim

import (
	"slices"
	"testing"
)

// timerRules are the rules that only worlds with machines/timers.lua can violate.
var timerRules = []string{ruleTimerKept, ruleTimerOnce, ruleTimerPunctual, ruleScheduled}

// drawTimers returns the first world from a seed on that runs machines/timers.lua.
func drawTimers(seed uint64, base Options) Options {
	for ; ; seed++ {
		if o := Draw(seed, base); o.hasTimers() {
			return o
		}
	}
}

// TestVersion7LosesTimers holds drawn worlds in version 7 of the language to the rules of 8.
func TestVersion7LosesTimers(t *testing.T) {
	for n, seed := 1, uint64(1); n <= 10; n++ {
		o := drawTimers(seed, Options{Language: timersLanguage, Nodes: 3, Span: 4 * Second})
		o.Workload = func(w *World) func(*Client) *Operation {
			i := slices.IndexFunc(w.observers, func(o Observer) bool {
				_, ok := o.(*timersChecker)
				return ok
			})
			w.observers[i].(*timersChecker).isStrict = true
			return timersWorkload(w)
		}
		if out := Run(o); out.Rule() == ruleTimerKept {
			t.Logf("world %d, seed %d: %v", n, o.Seed, out.Err)
			return
		}
		seed = o.Seed + 1
	}
	t.Error("no world has lost a timer")
}
