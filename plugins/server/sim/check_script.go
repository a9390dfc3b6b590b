package sim

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// invariantChecker calls the invariant of the script on the replica that is furthest ahead after
// each batch, on the others every invariantEvery entries, and on all at their start.
type invariantChecker struct {
	Bystander
	w       *World
	ahead   core.Index
	pending map[core.NodeID]int // entries since the last call
}

// invariantEvery is the number of entries between two calls on a follower.
const invariantEvery = 32

func newInvariantChecker(w *World) Observer {
	return &invariantChecker{w: w, pending: map[core.NodeID]int{}}
}

// Started implements Observer.
func (c *invariantChecker) Started(h *Host) { c.check(h) }

// Applied implements Observer.
func (c *invariantChecker) Applied(h *Host, entries []core.Entry, _ []core.Result) {
	if len(entries) == 0 {
		return
	}
	last := entries[len(entries)-1].Index
	c.pending[h.ID] += len(entries)
	if last > c.ahead || c.pending[h.ID] >= invariantEvery {
		c.ahead = max(c.ahead, last)
		c.check(h)
	}
}

// Checkpoint implements Observer.
func (c *invariantChecker) Checkpoint() {
	for _, h := range c.w.Hosts {
		c.check(h)
	}
}

func (c *invariantChecker) check(h *Host) {
	if h.Machine == nil {
		return
	}
	c.pending[h.ID] = 0
	if f := h.Machine.Invariant(); f != nil {
		c.w.Fail("invariant", "host %d: %v", h.ID, f)
	}
}

// scriptChecker checks the queries of any script: an answer must equal that of a replay of the log
// up to the index in the answer, unless it depends on the clock of its host. readsChecker does this
// for Registers.
type scriptChecker struct {
	Bystander
	applied *appliedChecker
}

func newScriptChecker(a *appliedChecker) Observer { return &scriptChecker{applied: a} }

// Checkpoint implements Observer.
func (c *scriptChecker) Checkpoint() {
	w := c.applied.s.w
	if w.registers() {
		return
	}
	twin, err := scripting.NewEmpty(w.source, scripting.Config{Readers: 1})
	if err != nil {
		w.Fail("queries", "replay: %v", err)
		return
	}
	defer twin.Close()
	readClock := false
	twin.UseClock(func() int64 { readClock = true; return 0 })
	c.applied.replay(func(a *appliedEntry) {
		if _, err := a.applyTo(twin); err != nil {
			w.Fail("queries", "replay: %v", err)
		}
	}, func(op *Operation) {
		readClock = false
		want := twin.QueryWithClaims(op.Data, op.User, op.Claims)
		if !readClock && !sameResult(&op.Reply.Result, &want) {
			w.Fail("queries", "%s %v at host %d, %v: got %x %v, want %x %v as of index %d",
				op.Name, op.Args, op.Host, op.Level, op.Reply.Result.Value, op.Reply.Result.Failure,
				want.Value, want.Failure, op.Reply.Index)
		}
	})
}
