package node

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Frozen is the result of Freeze: the state of a group's machine, including its sessions.
type Frozen struct {
	Meta     core.SnapshotMeta // position and time; without size and checksum
	Snapshot core.Snapshot     // the caller must release it
	Err      error
}

// Freeze returns the state of a group's machine between two entries. It waits only for the entries
// that are being applied. Reading the state blocks nothing.
//
// Errors: core.ErrNoGroup, core.ErrQuarantined, core.ErrBusy, core.ErrClosed, and those of the
// machine.
func (n *Node) Freeze(g core.GroupID) (core.SnapshotMeta, core.Snapshot, error) {
	answer := make(chan Frozen, 1)
	if !n.mailbox.post(func() { n.handler.Freeze(g, func(f Frozen) { answer <- f }) }) {
		return core.SnapshotMeta{}, nil, core.ErrClosed
	}
	n.notify()
	var f Frozen
	select {
	case f = <-answer:
	case <-n.ended:
		select {
		case f = <-answer: // it was the last to be answered
		default:
			f.Err = core.ErrClosed
		}
	}
	return f.Meta, f.Snapshot, f.Err
}

// Freeze is Node.Freeze for the goroutine of the handler. The handler calls done once, unless it is
// stopped first.
func (h *Handler) Freeze(g core.GroupID, done func(Frozen)) {
	err := h.engine.Sound(g)
	if h.err != nil {
		err = core.ErrClosed
	}
	if err != nil {
		done(Frozen{Err: err})
		return
	}
	m := h.machine(g)
	m.freezing++
	thaw := func(f Frozen) { m.freezing--; done(f) }
	h.workers.Go(Worker{Kind: WorkerApply, Group: g}, func() func() {
		if m.failed { // the state is undefined
			return func() { thaw(Frozen{Err: core.ErrClosed}) }
		}
		snapshot, err := m.sm.Snapshot()
		f := Frozen{core.SnapshotMeta{Position: m.at, Time: m.time}, snapshot, err}
		if err != nil {
			f.Err = fmt.Errorf("freeze group %d at %v: %w", g, m.at, err)
		}
		return func() {
			if m.drained == nil {
				f.Meta.Membership = h.engine.MembershipAt(g, f.Meta.Index)
			} else if err == nil {
				snapshot.Release()
				f = Frozen{Err: core.ErrNoGroup}
			}
			thaw(f)
		}
	})
}
