package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// Open opens a replica of a group of the directory on a running node. If the store lacks the group,
// its log begins after first, whose body must be among the snapshots unless its size is zero. It
// fails while another Open or Delete of the group is in progress.
//
// Errors: core.ErrClosed, and those of the store, the snapshots and the machine.
func (n *Node) Open(g core.GroupID, r engine.Replica, first *core.SnapshotMeta) error {
	return n.await(func(done func(error)) { n.handler.Open(g, r, first, done) })
}

// Delete closes a group other than core.DefaultGroup if it is open, and removes its log and then
// its snapshots, if they exist. Callers that wait get a *core.NotLeaderError or
// core.ErrUnknownOutcome, later ones core.ErrNoGroup. Errors: as Open.
func (n *Node) Delete(g core.GroupID) error {
	return n.await(func(done func(error)) { n.handler.Delete(g, done) })
}

// await starts an operation in the handler, and returns its outcome.
func (n *Node) await(begin func(done func(error))) error {
	answer := make(chan error, 1)
	if !n.mailbox.post(func() { begin(func(err error) { answer <- err }) }) {
		return core.ErrClosed
	}
	n.notify()
	select {
	case err := <-answer:
		return err
	case <-n.ended:
		return core.ErrClosed
	}
}

// Open is Node.Open for the goroutine of the handler, outside of the calls to a core.Caller. The
// handler calls done once, unless it is stopped first.
func (h *Handler) Open(
	g core.GroupID, r engine.Replica, first *core.SnapshotMeta, done func(error),
) {
	done, ok := h.beginChange(g, done)
	if !ok {
		return
	}
	load := func() {
		h.workers.Go(Worker{Kind: WorkerApply, Group: g}, func() func() {
			m, state, err := h.load(g)
			return func() {
				if err == nil {
					err = h.attach(m, state, &r)
				}
				if h.isDamage(g, err) {
					h.config.OnDamage(g, err)
				}
				done(err)
			}
		})
	}
	_, isOpen := h.machineAt(g) // or it was closed as damaged
	switch _, err := h.config.Store.State(g); {
	case isOpen:
		done(fmt.Errorf("group %d is already open", g))
	case err == nil:
		load()
	case !errors.Is(err, core.ErrNoGroup) || first == nil:
		done(err)
	case first.Membership.Check() != nil:
		done(first.Membership.Check())
	default:
		hard := core.HardState{Commit: first.Index}
		if first.Term != 0 { // the state is from a backup, or from the log of another group
			hard.Term = first.Term.NextEra()
		}
		h.disk.addOwn(core.Update{Group: g, Install: first, Hard: hard}, load)
	}
}

// Delete is Node.Delete for the goroutine of the handler, like Open.
func (h *Handler) Delete(g core.GroupID, done func(error)) {
	done, ok := h.beginChange(g, done)
	switch {
	case !ok:
		return
	case g == core.DefaultGroup:
		done(fmt.Errorf("internal error: the default machine (group %d) cannot be deleted", g))
		return
	case !h.engine.IsOpen(g):
		h.erase(g, done)
		return
	}
	h.closeGroup(g, func() { h.erase(g, done) })
}

// closeGroup closes an open group, and calls drained once no job uses its machine or snapshots.
func (h *Handler) closeGroup(g core.GroupID, drained func()) {
	h.engine.Close(g, &h.out)
	h.send(&h.out.Send)
	h.answer()
	h.endTransfers(g)
	h.states.Delete(g)
	m := h.machine(g)
	m.drained, h.draining = drained, append(h.draining, m)
	m.reportLeading()
}

// beginChange begins to open or delete a group, and returns the function that ends it and calls
// done. If that is not possible now, it calls done and returns false.
func (h *Handler) beginChange(g core.GroupID, done func(error)) (func(error), bool) {
	switch {
	case h.err != nil:
		done(core.ErrClosed)
		return nil, false
	case slices.Contains(h.changing, g):
		done(fmt.Errorf("group %d is being opened or deleted", g))
		return nil, false
	}
	h.changing = append(h.changing, g)
	return func(err error) {
		h.changing = slices.DeleteFunc(h.changing, func(other core.GroupID) bool { return other == g })
		done(err)
	}, true
}

// endTransfers ends the transfers of a group's snapshots.
func (h *Handler) endTransfers(g core.GroupID) {
	for _, s := range h.sending {
		if s.group == g {
			s.end()
		}
	}
	h.receiving = slices.DeleteFunc(h.receiving, func(r *receiving) bool {
		if r.group == g {
			r.over = true
			if !r.busy {
				r.discard()
			}
		}
		return r.group == g
	})
}

// drain continues to close the groups whose machines have run their last task. It waits for the
// jobs that may still use the machine or write a snapshot.
func (h *Handler) drain() {
	h.draining = slices.DeleteFunc(h.draining, func(m *machine) bool {
		if m.busy || len(m.gathering) > 0 || m.freezing > 0 {
			return false
		}
		if m.pace != nil {
			m.pace.hurry()
		}
		workers := []Worker{{Kind: WorkerSave, Group: m.group}, {Kind: WorkerReceive, Group: m.group}}
		for i := range h.config.QueryWorkers {
			workers = append(workers, Worker{WorkerQuery, m.group, uint64(i)})
		}
		h.afterJobs(workers, func() { // which may have given jobs to the workers of slow users
			slow := m.slow.workers(m.group, h.config.QueryWorkers)
			h.afterJobs(append(slow, m.usedLongWorkers()...), m.drained)
		})
		return true
	})
}

// afterJobs calls then once the workers have ended the jobs that they have now, unless the handler
// has failed by then.
func (h *Handler) afterJobs(workers []Worker, then func()) {
	left := len(workers)
	if left == 0 {
		then()
	}
	passed := func() {
		if left--; left == 0 && h.err == nil {
			then()
		}
	}
	for _, w := range workers {
		h.workers.Go(w, func() func() { return passed })
	}
}

// erase removes the log of a closed group, then its machine and its snapshots. The other order
// would leave a log without its snapshot after a crash.
func (h *Handler) erase(g core.GroupID, done func(error)) {
	removeSnapshots := func() {
		if at, ok := h.machineAt(g); ok {
			h.keeper.Forget(h.machines[at].sm)
			h.machines[at].close()
			h.machines = slices.Delete(h.machines, at, at+1)
		}
		h.workers.Go(Worker{Kind: WorkerSave, Group: g}, func() func() {
			err := h.config.Snapshots.Retain(g)
			return func() {
				h.stopOnSyncError(err)
				done(err)
			}
		})
	}
	if _, err := h.config.Store.State(g); errors.Is(err, core.ErrNoGroup) {
		removeSnapshots()
		return
	}
	h.disk.addOwn(core.Update{Group: g, Remove: true}, removeSnapshots)
}
