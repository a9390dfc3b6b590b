package node

import (
	"errors"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// The body of a snapshot is removed as soon as nothing needs it:
//
//	a body                            is removed
//	older than the recorded one       once that is durable, and it is neither sent nor restored
//	taken here, and not recorded      at once
//	received, and not installed       when another transfer begins, or its sender falls silent
//	any but the recorded one          when its group is opened
//
// Workers remove them, so no commit waits for that.

// remover removes the snapshots of a handler.
type remover struct{ handler *Handler }

// installed is called once the store has recorded a snapshot.
func (v remover) installed(i engine.Installed) {
	h := v.handler
	m := h.machine(i.Group)
	m.recorded = i.At
	v.removeOldSnapshots(m)
}

// released is called when a transfer or a restore has ended its use of a body.
func (v remover) released(g core.GroupID, at core.Index) {
	h := v.handler
	if h.err == nil && h.engine.IsOpen(g) && at < h.machine(g).recorded.Index {
		v.removeOldSnapshots(h.machine(g))
	}
}

// removeOldSnapshots removes the bodies before the recorded one that are not in use.
func (v remover) removeOldSnapshots(m *machine) {
	recorded := m.recorded.Index
	v.removeSnapshots(m, WorkerSave, func(at core.Position) bool { return at.Index < recorded })
}

// removeUnrecorded removes a body that will not be recorded, on the worker that has written it and
// may write it again. One at or before the newest snapshot of the engine may be on its way to the
// store, and is left to removeOldSnapshots.
func (v remover) removeUnrecorded(g core.GroupID, at core.Position, writer WorkerKind) {
	h := v.handler
	if h.err != nil || !h.engine.IsOpen(g) {
		return
	}
	if at.Index <= h.engine.StatusOf(g).SnapshotIndex {
		v.released(g, at.Index)
		return
	}
	m := h.machine(g)
	if m.saving != at && !h.isReceiving(g, at) {
		v.removeSnapshots(m, writer, func(held core.Position) bool { return held == at })
	}
}

// discarded removes a snapshot that this node has taken, and the engine has not recorded.
func (v remover) discarded(d engine.Installed) {
	h := v.handler
	if m := h.machine(d.Group); m.saving == d.At {
		m.saving = core.Position{}
	}
	v.removeUnrecorded(d.Group, d.At, WorkerSave)
}

// removeSnapshots removes the bodies of a group that are unwanted and not in use.
func (v remover) removeSnapshots(m *machine, kind WorkerKind, unwanted func(core.Position) bool) {
	h := v.handler
	g, keep := m.group, v.snapshotsInUse(m)
	h.workers.Go(Worker{Kind: kind, Group: g}, func() func() {
		held, err := h.config.Snapshots.List(g)
		if err == nil {
			err = h.config.Snapshots.Retain(g, append(keep, slices.DeleteFunc(held, unwanted)...)...)
		}
		if err != nil {
			h.config.Log.Warn("removing old snapshots", "group", g, "err", err)
		}
		return func() { h.stopOnSyncError(err) }
	})
}

// snapshotsInUse returns the bodies of a group that are recorded, or being written, sent or
// restored.
func (v remover) snapshotsInUse(m *machine) []core.Position {
	h := v.handler
	used := append(m.restoring(), m.recorded)
	if m.saving.Index > m.recorded.Index {
		used = append(used, m.saving)
	}
	for _, s := range h.sending {
		if s.group == m.group && (s.busy || s.reader != nil) {
			used = append(used, s.meta.Position)
		}
	}
	for _, r := range h.receiving {
		if r.group == m.group && !r.complete {
			used = append(used, r.meta.Position)
		}
	}
	return used
}

// removeLeftovers removes the bodies of a group that is not open yet, except the one that its
// machine was restored from. A process has ended before it could remove or record them.
func (v remover) removeLeftovers(g core.GroupID, recorded core.Position) error {
	h := v.handler
	held, err := h.config.Snapshots.List(g)
	isLeft := func(at core.Position) bool { return at != recorded }
	if err == nil && slices.ContainsFunc(held, isLeft) {
		err = h.config.Snapshots.Retain(g, recorded)
	}
	if errors.Is(err, core.ErrSync) {
		return fmt.Errorf("remove old snapshots: %w", err)
	}
	if err != nil {
		h.config.Log.Warn("removing old snapshots", "group", g, "err", err)
	}
	return nil
}

// expireReceiving ends the transfers whose sender has fallen silent.
func (h *Handler) expireReceiving() {
	if len(h.receiving) == 0 || h.now < h.expireAt {
		return
	}
	h.expireAt = h.now + resendAfter
	for i := len(h.receiving) - 1; i >= 0; i-- {
		if r := h.receiving[i]; r.hasExpired() {
			h.receiving = slices.Delete(h.receiving, i, i+1)
			r.abandon()
		}
	}
}

// hasExpired reports whether the sender has been silent for too long. The part of a snapshot that
// the replica still needs is kept for longer, so that the transfer can resume.
func (r *receiving) hasExpired() bool {
	h := r.handler
	silent := h.now - r.heard
	return !r.busy && silent > forgetAfter && (r.complete || silent > resumeWithin ||
		h.engine.StatusOf(r.group).CommitIndex >= r.meta.Index)
}

// abandon removes what a transfer that has left Handler.receiving has written, unless that is
// installed. If a write is in progress, wrote calls it again.
func (r *receiving) abandon() {
	h := r.handler
	r.over = true
	if r.busy {
		return
	}
	if h.err != nil || !h.engine.IsOpen(r.group) { // the workers may have no further job
		r.discard()
		return
	}
	if w := r.writer; w != nil { // before the next transfer, which may have the same name
		r.writer = nil
		h.workers.Go(Worker{Kind: WorkerReceive, Group: r.group}, func() func() {
			w.Abort()
			return nil
		})
		return
	}
	h.completed.Messages = slices.DeleteFunc(h.completed.Messages, func(m core.Message) bool {
		return m.Snapshot == r.meta // see deliver
	})
	h.remover.removeUnrecorded(r.group, r.meta.Position, WorkerReceive)
}
