package sim

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core/session"
	"github.com/tidelock-raft/tidelock/scripting"
)

// onceChecker checks that an acknowledged command was applied once, a refused one never, and one
// with an unknown outcome at most once, and that every applied command has a client. It identifies
// commands by their bytes. For equal commands the numbers must match.
type onceChecker struct {
	Bystander
	applied *appliedChecker
}

func newOnceChecker(a *appliedChecker) Observer { return &onceChecker{applied: a} }

// commandCount counts equal commands. Those with the same key count as one.
type commandCount struct {
	op                    *Operation // one of them
	acked, maybe, applied int
	keys                  map[string]Fate // the most certain fate of each
	expired               int             // applications more than session.KeyTime after the first
	first                 int64           // the time of the first application
}

func (n *commandCount) add(op *Operation) {
	was := n.keys[op.Key]
	switch {
	case was == Acked:
	case op.Fate == Acked:
		n.acked++
		if was == Unknown {
			n.maybe--
		}
		was = Acked
	case op.mayHaveRun() && was != Unknown:
		n.maybe, was = n.maybe+1, Unknown
	}
	if op.Key != "" {
		if n.keys == nil {
			n.keys = map[string]Fate{}
		}
		n.keys[op.Key] = was
	}
}

func (n *commandCount) addApplied(time int64) {
	if n.applied++; n.applied == 1 {
		n.first = time
	} else if n.keys != nil && time-n.first > session.KeyTime {
		n.expired++
	}
}

// Checkpoint implements Observer.
func (c *onceChecker) Checkpoint() {
	w := c.applied.s.w
	counts, order := map[string]*commandCount{}, []*commandCount{}
	for _, op := range w.History {
		if op.Query || op.Open {
			continue
		}
		n := counts[string(op.Data)]
		if n == nil {
			n = &commandCount{op: op}
			counts[string(op.Data)], order = n, append(order, n)
		}
		n.add(op)
	}
	for i := range c.applied.entries {
		a := &c.applied.entries[i]
		if n := counts[string(a.entry.Data)]; n != nil {
			n.addApplied(a.entry.Time)
		} else if a.entry.Index != 0 && !isInternal(a.entry.Data) {
			w.Fail("exactly once", "%x was applied at index %d, but no client sent it",
				a.entry.Data, a.entry.Index)
		}
	}
	for _, n := range order {
		if n.applied < n.acked || n.applied > n.acked+n.maybe+n.expired {
			w.Fail("exactly once", "%s %v was applied %d times: %d acknowledged, %d of unknown outcome",
				n.op.Name, n.op.Args, n.applied, n.acked, n.maybe)
		}
	}
}

// isInternal reports whether a command belongs to the machine itself, such as the installation of a
// script.
func isInternal(data []byte) bool {
	return bytes.IndexByte(data[:min(len(data), 11)], '@') >= 0 || bytes.Equal(data, scripting.Fire())
}
