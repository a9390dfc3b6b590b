package sim

import (
	"bytes"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/scripting"
)

// replayChecker checks that three machines have the same snapshot, byte for byte: one that has
// executed the whole log, that of each host, and one that was restored from the snapshot of that
// host. It also compares the results of the replay, and calls the invariant of the script.
type replayChecker struct {
	Bystander
	applied *appliedChecker
	twin    *scripting.Machine
	next    int // first index that the twin has not executed
}

func newReplayChecker(a *appliedChecker) Observer { return &replayChecker{applied: a} }

// Checkpoint implements Observer.
func (c *replayChecker) Checkpoint() {
	w := c.applied.s.w
	if err := c.replay(); err != nil {
		w.Fail("replayed equals restored", "replay: %v", err)
		return
	}
	want, err := snapshotOf(c.twin)
	last := core.Index(len(c.applied.entries)) - 1
	for _, h := range w.Hosts {
		if err != nil || !h.Up() || c.applied.s.status(h).AppliedIndex < last {
			continue
		}
		c.compare(h, want)
	}
	if err != nil {
		w.Fail("replayed equals restored", "write a snapshot: %v", err)
	}
	if f := c.twin.Invariant(); f != nil {
		w.Fail("invariant", "%v", f)
	}
}

// replay executes new entries in the twin.
func (c *replayChecker) replay() (err error) {
	if c.twin == nil {
		src := c.applied.s.w.source
		if c.twin, err = scripting.NewEmpty(src, scripting.Config{Readers: 1}); err != nil {
			return err
		}
	}
	for ; c.next < len(c.applied.entries); c.next++ {
		a := &c.applied.entries[c.next]
		if a.entry.Index == 0 {
			continue
		}
		result, err := a.applyTo(c.twin)
		if err != nil {
			return err
		}
		if !sameResult(&result, &a.result) {
			c.applied.s.w.Fail("replayed equals restored", "%v returns %x %v, originally %x %v",
				a.entry.Position, result.Value, result.Failure, a.result.Value, a.result.Failure)
		}
	}
	return nil
}

// compare checks the snapshot of a host and a machine that is restored from it.
func (c *replayChecker) compare(h *Host, want []byte) {
	w := c.applied.s.w
	got, err := snapshotOf(h.Machine)
	if err == nil && !bytes.Equal(got, want) {
		w.Fail("replayed equals restored", "host %d holds a different state from a replay: %x, want %x",
			h.ID, h.Machine.Digest(), c.twin.Digest())
	}
	other, again := (*scripting.Machine)(nil), []byte(nil)
	if err == nil {
		other, err = scripting.NewEmpty(w.source, scripting.Config{Readers: 1})
	}
	if err == nil {
		defer other.Close()
		if err = other.Restore(bytes.NewReader(got)); err == nil {
			again, err = snapshotOf(other)
		}
	}
	switch {
	case err != nil:
		w.Fail("replayed equals restored", "host %d: %v", h.ID, err)
	case !bytes.Equal(again, got) || other.Digest() != h.Machine.Digest():
		w.Fail("replayed equals restored", "a snapshot of host %d restores to %x, want %x",
			h.ID, other.Digest(), h.Machine.Digest())
	}
}

// snapshotOf returns a snapshot of a machine.
func snapshotOf(m *scripting.Machine) ([]byte, error) {
	s, err := m.Snapshot()
	if err != nil {
		return nil, err
	}
	defer s.Release()
	var buf bytes.Buffer
	_, err = s.WriteTo(&buf)
	return buf.Bytes(), err
}
