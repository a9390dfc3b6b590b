package sim

import (
	"sort"

	"github.com/tidelock-raft/tidelock/core"
)

// orderChecker checks that the log respects real time (Herlihy and Wing): if an operation is called
// after the answer to another, it comes after it. So a command has a greater index than every
// earlier answer, and a linearizable query has at least the same. That also holds for queries under
// a lease as long as the clocks keep the promised drift.
type orderChecker struct {
	Bystander
	w        *World
	answered []answeredIndex // both fields ascend
}

// linearizable reports whether a query must be linearizable, given its level and the clocks.
func (w *World) linearizable(op *Operation) bool {
	return op.Level == core.Linearizable ||
		op.Level == core.Lease && (w.driftExceeded == 0 || op.Return < w.driftExceeded)
}

// answeredIndex is the greatest index in an answer up to an instant.
type answeredIndex struct {
	at    core.Instant
	index core.Index
}

func newOrderChecker(w *World) Observer { return &orderChecker{w: w} }

// Ended implements Observer.
func (c *orderChecker) Ended(op *Operation) {
	if op.Fate != Acked || op.Query && !c.w.linearizable(op) {
		return
	}
	index := op.Reply.Index
	floor := lastAnswered(c.answered, op.Call)
	if index < floor || !op.Query && index == floor {
		c.w.Fail("real time", "%s %v, called at %d, is at index %d; %d had been answered by then",
			op.Name, op.Args, op.Call, index, floor)
	}
	c.answered = addAnswered(c.answered, op.Return, index)
}

// addAnswered adds the index of an answer. Its instant must not be before the last one.
func addAnswered(list []answeredIndex, at core.Instant, i core.Index) []answeredIndex {
	if n := len(list); n > 0 && list[n-1].index >= i {
		return list
	}
	return append(list, answeredIndex{at, i})
}

// lastAnswered returns the greatest index that was answered before an instant.
func lastAnswered(list []answeredIndex, at core.Instant) core.Index {
	n := sort.Search(len(list), func(i int) bool { return list[i].at >= at })
	if n == 0 {
		return 0
	}
	return list[n-1].index
}
