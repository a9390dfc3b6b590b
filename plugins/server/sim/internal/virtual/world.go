// Package virtual has what the simulators of several groups share: virtual time, a network, and
// processes that run a node.Handler. All of it runs on one goroutine, and draws from one seed.
//
// It has no disks, machines, faults or rules. Read next: machinesim and capacitysim, which do.
package virtual

import (
	"container/heap"
	"fmt"
	"io"
	"math/rand/v2"

	"github.com/tidelock-raft/tidelock/core"
)

// Units of virtual time.
const (
	Millisecond core.Instant = 1e6
	Second                   = 1000 * Millisecond
)

// World is the time, the chance and the network of a simulated cluster.
type World struct {
	Rand      *rand.Rand
	Network   Network
	Log       io.Writer  // receives the lines of Logf; nil: nothing does
	Scheduled uint64     // the number of events so far
	Trace     uint64     // a hash of all messages and their times
	Violation *Violation // the first one; it ends the run

	now   core.Instant
	queue queue
}

// NewWorld returns the world of a seed. log may be nil.
func NewWorld(seed uint64, log io.Writer) *World {
	return &World{Rand: rand.New(rand.NewPCG(seed, 1)), Log: log, now: 1}
}

// Now implements core.Clock. All hosts have the same exact clock.
func (w *World) Now() core.Instant { return w.now }

// Wall implements core.Clock.
func (w *World) Wall() int64 { return 1_700_000_000e9 + int64(w.now) }

// Next returns the instant of the next event. There must be one.
func (w *World) Next() core.Instant { return w.queue[0].at }

// After schedules a function.
func (w *World) After(delay core.Instant, run func()) {
	w.Scheduled++
	heap.Push(&w.queue, &event{w.now + delay, w.Scheduled, run})
}

// Repeat calls a function at random intervals with a mean, until it returns false.
func (w *World) Repeat(mean core.Instant, run func() bool) {
	w.After(w.Span(1, 2*mean), func() {
		if run() {
			w.Repeat(mean, run)
		}
	})
}

// Until runs events until ok returns true, which it asks every 50 ms. It returns false after a
// violation, or when the limit has passed.
func (w *World) Until(limit core.Instant, ok func() bool) bool {
	for end := w.now + limit; w.Violation == nil && !ok(); w.Pass(50 * Millisecond) {
		if w.now >= end {
			return false
		}
	}
	return w.Violation == nil
}

// Pass runs the events of a span of time, or up to a violation.
func (w *World) Pass(span core.Instant) {
	end := w.now + span
	for w.Violation == nil && len(w.queue) > 0 && w.queue[0].at <= end {
		e := heap.Pop(&w.queue).(*event)
		w.now = e.at
		e.run()
	}
	w.now = end
}

// Span draws a duration from lo up to hi.
func (w *World) Span(lo, hi core.Instant) core.Instant {
	return lo + core.Instant(w.Rand.Int64N(int64(hi-lo)))
}

// Chance returns true with a probability.
func (w *World) Chance(p float64) bool { return p > 0 && w.Rand.Float64() < p }

// Logf writes a line to the log, after the time.
func (w *World) Logf(format string, args ...any) {
	if w.Log != nil {
		fmt.Fprintf(w.Log, "%8.3f %s\n", float64(w.now)/1e9, fmt.Sprintf(format, args...))
	}
}

// event is a function that runs at an instant. Events of one instant run in their order.
type event struct {
	at    core.Instant
	order uint64
	run   func()
}

// queue implements heap.Interface.
type queue []*event

func (q queue) Len() int      { return len(q) }
func (q queue) Swap(i, j int) { q[i], q[j] = q[j], q[i] }
func (q *queue) Push(e any)   { *q = append(*q, e.(*event)) }

func (q queue) Less(i, j int) bool {
	return q[i].at < q[j].at || q[i].at == q[j].at && q[i].order < q[j].order
}

func (q *queue) Pop() any {
	last := (*q)[len(*q)-1]
	*q = (*q)[:len(*q)-1]
	return last
}
