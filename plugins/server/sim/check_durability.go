package sim

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// durabilityChecker checks that a store keeps what it has promised (core.Store.Write): after a
// crash it has the state after the last Write, or after some of the updates of the Write that was
// running.
type durabilityChecker struct {
	Bystander
	s *oracle
}

func newDurabilityChecker(s *oracle) Observer { return &durabilityChecker{s: s} }

// Started implements Observer.
func (c *durabilityChecker) Started(h *Host) {
	found, err := c.s.read(h)
	want := c.s.disk(h.ID)
	if err != nil {
		c.s.w.Fail("durability", "host %d: %v", h.ID, err)
		return
	}
	if found == nil || h.damaged || same(found, want) {
		return
	}
	next := want.copy()
	for i := range want.writing {
		next.write(&want.writing[i])
		if same(found, next) {
			return
		}
	}
	c.s.w.Fail("durability", "host %d kept %v, but wrote %v", h.ID, found, want)
}

// checkOlderCopy checks a leader's evidence that a disk has lost acknowledged entries. Only damage
// to its files can cause that here. A new disk, or one that returns, has lost none.
func (w *World) checkOlderCopy(c core.OlderCopy) {
	if h := w.Host(c.Node); !h.damaged || h.amnesia != nil {
		w.Fail("durability", "host %d is taken for an older copy: %v", c.Node, c)
	}
}

// String describes the state on one line.
func (d *diskState) String() string {
	return fmt.Sprintf("%v, log from %v to %v, snapshot %v", d.hard, d.start, d.last(),
		d.snapshot.Position)
}

// same reports whether two states are equal.
func same(a, b *diskState) bool {
	if a.hard != b.hard || a.start != b.start || len(a.entries) != len(b.entries) ||
		a.snapshot.Position != b.snapshot.Position {
		return false
	}
	for i := range a.entries {
		if a.entries[i].Position != b.entries[i].Position {
			return false
		}
	}
	return true
}

// acknowledgedChecker checks that an acknowledged command is committed, and that at the end a
// quorum still holds it.
type acknowledgedChecker struct {
	Bystander
	s     *oracle
	index core.Index // the greatest acknowledged index
	at    core.Position
}

func newAcknowledgedChecker(s *oracle) Observer { return &acknowledgedChecker{s: s} }

// Ended implements Observer.
func (c *acknowledgedChecker) Ended(op *Operation) {
	if op.Query || op.Fate != Acked || op.Reply.Index <= c.index {
		return
	}
	c.index = op.Reply.Index
	c.at = c.s.committed(c.index)
	if c.index > c.s.commit {
		c.s.w.Fail("acknowledged", "%s %v is acknowledged at %d; committed is %d",
			op.Name, op.Args, c.index, c.s.commit)
	}
}

// Checkpoint implements Observer.
func (c *acknowledgedChecker) Checkpoint() {
	if c.at.Index == 0 {
		return
	}
	if !c.s.quorumHolds(c.at, c.s.membership) {
		c.s.w.Fail("acknowledged", "%v was acknowledged, and no quorum holds it", c.at)
	}
}
