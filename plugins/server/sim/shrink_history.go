package sim

import (
	"maps"
	"math"
	"slices"
)

// ShrinkHistory looks for a run that violates the same rule with fewer operations. It leaves out
// operations in larger and then in smaller groups. The result is a failed run, possibly o itself.
// It does not change a run without progress, because a run without operations makes no progress
// either.
func ShrinkHistory(o *Outcome, run func(Options) *Outcome) *Outcome {
	if _, ok := o.Err.(*Violation); !ok {
		return o
	}
	original := o.Options.Workload
	if original == nil {
		original = DefaultWorkload
	}
	var left []int
	limit := len(o.History)
	s := &shrinker{best: o, rule: o.Rule(), run: func(p Options) *Outcome {
		p.Workload = without(original, left, limit)
		return run(p)
	}}
	s.best.Options.Schedule = slices.Clone(o.Schedule)
	if !s.try(func(*Options) {}) { // the violation needs the end of the run, and that needs answers
		limit = math.MaxInt
	}
	kept := make([]int, len(o.History))
	for i := range kept {
		kept[i] = i
	}
	dropped := map[int]bool{}
	for size := len(kept); size > 0; size /= 2 {
		for lo := 0; lo < len(kept); {
			hi := min(lo+size, len(kept))
			fewer := maps.Clone(dropped)
			for _, i := range kept[lo:hi] {
				fewer[i] = true
			}
			left = slices.Sorted(maps.Keys(fewer))
			if s.try(func(*Options) {}) {
				kept, dropped = slices.Delete(kept, lo, hi), fewer
			} else {
				lo = hi
			}
		}
	}
	return s.best
}

// without returns a workload that leaves out the operations with these numbers, counted as they are
// drawn, and all from limit on. Clients draw another operation after a pause.
func without(
	workload func(*World) func(*Client) *Operation, left []int, limit int,
) func(*World) func(*Client) *Operation {
	return func(w *World) func(*Client) *Operation {
		next, n := workload(w), -1
		return func(c *Client) *Operation {
			op := next(c)
			n++
			if _, drop := slices.BinarySearch(left, n); drop || n >= limit {
				return nil
			}
			return op
		}
	}
}
