package node

import (
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// frozenState is a frozen state that has yet to be written to a file.
type frozenState struct {
	snapshot core.Snapshot
	meta     core.SnapshotMeta

	spent, size int64 // of usage
}

// freeze freezes the state on the apply worker. The save worker writes it to a file.
func (m *machine) freeze() error {
	snapshot, err := m.sm.Snapshot()
	if err != nil {
		return fmt.Errorf("take snapshot at %v: %w", m.at, err)
	}
	meta := core.SnapshotMeta{Position: m.at, Time: m.time}
	m.frozenStates = append(m.frozenStates, frozenState{snapshot, meta, m.usage.spent, m.usage.size})
	return nil
}

// ReplaceSnapshot reports that the body of a group's snapshot at index i is missing or damaged. If
// it is the newest, the node takes another as soon as it has applied a later entry.
func (n *Node) ReplaceSnapshot(g core.GroupID, i core.Index) {
	if n.mailbox.post(func() { n.handler.replaceSnapshot(g, i) }) {
		n.notify()
	}
}

func (h *Handler) replaceSnapshot(g core.GroupID, i core.Index) {
	h.completed.Damaged = append(h.completed.Damaged, engine.Damaged{Group: g, Index: i})
}

// save writes a frozen state to a file and reads it back. Only then may the entries that it covers
// be removed from the log. If a snapshot cannot be written, the log grows, and nothing is lost.
func (h *Handler) save(m *machine, t frozenState) {
	if h.isReceiving(m.group, t.meta.Position) { // both bodies would have the same name
		t.snapshot.Release()
		h.completed.Saved = append(h.completed.Saved, engine.Saved{Group: m.group, Meta: t.meta})
		return
	}
	g, since, p := m.group, h.config.Clock.Now(), h.newPace()
	m.pace, m.saving = p, t.meta.Position
	h.workers.Go(Worker{Kind: WorkerSave, Group: g}, func() func() {
		began := h.config.Clock.Now()
		meta, err := h.write(g, t, p)
		saved := engine.Saved{
			Group: g, OK: err == nil, Meta: meta, Spent: t.spent, Size: t.size,
			Took: int64(h.config.Clock.Now() - began - p.rested),
		}
		if err == nil && h.config.OnSnapshot != nil {
			h.config.OnSnapshot(g, meta.Index, p.step)
		}
		return func() {
			h.completed.Saved = append(h.completed.Saved, saved)
			if errors.Is(err, core.ErrClosed) { // the node stops, or has abandoned the snapshot
				return
			}
			m.recordSnapshotFailure(err)
			if err != nil {
				h.stopOnSyncError(err)
				if m.unsaved.admit(m.recorded.Index, h.now) || m.failure.Attempts == 1 {
					h.config.Log.Error("no snapshot was taken; the log is not compacted", "group", g,
						"at", meta.Position, "attempts", m.failure.Attempts, "err", err)
				}
				return
			}
			took := int64(h.config.Clock.Now() - since)
			h.stats.Snapshots++
			h.stats.SnapshotNS, h.stats.SnapshotBytes = h.stats.SnapshotNS+took, meta.Size
			h.config.Log.Info("snapshot taken", "group", g, "at", meta.Position, "bytes", meta.Size,
				"took", time.Duration(took))
		}
	})
}

func (h *Handler) write(g core.GroupID, t frozenState, p *pace) (core.SnapshotMeta, error) {
	defer t.snapshot.Release()
	meta := t.meta
	if err := p.begin(); err != nil {
		return meta, err
	}
	w, err := h.config.Snapshots.Create(g, meta.Position)
	if err != nil {
		return meta, fmt.Errorf("create: %w", err)
	}
	if _, err := t.snapshot.WriteTo(paced{w, p}); err != nil {
		w.Abort()
		return meta, fmt.Errorf("write: %w", err)
	}
	if meta.Size, meta.Checksum, err = w.Commit(); err != nil {
		return meta, fmt.Errorf("commit: %w", err)
	}
	r, err := h.openSnapshot(g, &meta)
	if err != nil {
		return meta, fmt.Errorf("verify: %w", err)
	}
	defer r.Close()
	if _, err := io.Copy(paced{io.Discard, p}, body(r)); err != nil {
		return meta, fmt.Errorf("verify: %w", err)
	}
	return meta, nil
}
