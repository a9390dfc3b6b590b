package node

import (
	"cmp"
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// receiving is the transfer of a snapshot from a peer. After it is complete, it is kept for
// forgetAfter, to acknowledge chunks that the sender repeats.
//
// Invariants:
//  1. have bytes are written. waiting holds the bytes that follow, up to expect, except those that
//     the worker is writing.
//  2. early holds chunks beyond expect, which arrived out of order: ascending by offset, within
//     the window, and at most maxEarly.
type receiving struct {
	handler  *Handler
	group    core.GroupID
	from     core.NodeID
	term     core.Term
	history  core.HistoryID // the sender's
	meta     *core.SnapshotMeta
	writer   core.SnapshotWriter // nil before the first chunk and after the last
	have     int64
	waiting  [][]byte
	early    []piece
	expect   int64 // the end of the bytes written, being written, or waiting
	busy     bool
	replaced *receiving // an earlier transfer, which yields its space after the write in progress
	complete bool
	over     bool         // replaced by another transfer, or expired
	heard    core.Instant // when the last chunk arrived, or the last write ended
}

// maxEarly bounds the number of chunks in early.
const maxEarly = 4 * transferWindow

// progressBytes is the minimum number of bytes received between two progress messages.
const progressBytes = 16 << 20

// piece is a chunk in early.
type piece struct {
	offset int64
	data   []byte
}

// receive handles a chunk of a snapshot.
func (h *Handler) receive(m *core.Message) {
	if m.Snapshot == nil || m.Snapshot.Size <= 0 || m.Offset < 0 {
		return
	}
	r := h.receiver(m)
	if r == nil {
		return
	}
	h.received, r.heard = true, h.now
	r.from, r.term, r.history = m.From, m.Term, m.History()
	switch {
	case r.complete:
		r.deliver()
	case m.Offset >= r.expect && len(m.Data) > 0 && m.Offset-r.have < h.window() &&
		int64(len(m.Data)) <= r.meta.Size-m.Offset:
		r.take(piece{m.Offset, m.Data})
		return
	}
	r.ack(false)
}

// take inserts a piece into early, and moves those that continue the body to waiting.
func (r *receiving) take(p piece) {
	i, found := slices.BinarySearchFunc(r.early, p.offset, func(e piece, offset int64) int {
		return cmp.Compare(e.offset, offset)
	})
	if !found && (len(r.early) < maxEarly || p.offset == r.expect) {
		r.early = slices.Insert(r.early, i, p)
	}
	n := 0
	for n < len(r.early) && r.early[n].offset <= r.expect {
		if e := r.early[n]; e.offset == r.expect {
			r.waiting = append(r.waiting, e.data)
			r.expect += int64(len(e.data))
		}
		n++
	}
	r.early = slices.Delete(r.early, 0, n)
}

// receiver returns the transfer that a chunk belongs to, and starts it if it is new. It returns nil
// for a chunk of an older snapshot than the one being received, and of one that would overwrite the
// snapshot that this replica has taken at the same position.
func (h *Handler) receiver(m *core.Message) *receiving {
	if own := h.machine(m.Group).saving; own.Index != 0 && own == m.Snapshot.Position {
		return nil
	}
	fresh := &receiving{handler: h, group: m.Group, meta: m.Snapshot}
	for i, r := range h.receiving {
		if r.group != m.Group {
			continue
		}
		if r.meta.Position == m.Snapshot.Position && r.meta.Checksum == m.Snapshot.Checksum {
			return r
		}
		if m.Term < r.term || m.Term == r.term && m.Snapshot.Index < r.meta.Index {
			return nil
		}
		h.receiving[i] = fresh
		r.abandon()
		if r.busy {
			fresh.replaced = r
		} else if r.replaced != nil && r.replaced.busy {
			fresh.replaced = r.replaced
		}
		h.logReceiving(fresh, m.From)
		return fresh
	}
	h.receiving = append(h.receiving, fresh)
	h.logReceiving(fresh, m.From)
	return fresh
}

// isReceiving reports whether a transfer writes the body of a group at a position, or has done so.
func (h *Handler) isReceiving(g core.GroupID, at core.Position) bool {
	return slices.ContainsFunc(h.receiving, func(r *receiving) bool {
		return r.group == g && r.meta.Position == at
	})
}

func (h *Handler) logReceiving(r *receiving, from core.NodeID) {
	h.config.Log.Info("receiving snapshot", "group", r.group, "from", from,
		"at", r.meta.Position, "bytes", r.meta.Size)
}

func (r *receiving) ack(reject bool) {
	r.handler.sendTo(core.Message{
		Kind: core.MsgSnapshotAck, Group: r.group, From: r.handler.config.Engine.Node,
		To: r.from, Term: r.term, Log: r.meta.Position, Offset: r.have, Reject: reject,
	})
}

// deliver passes InstallSnapshot to raft, now that the body is complete.
func (r *receiving) deliver() {
	m := core.Message{
		Kind: core.MsgSnapshot, Group: r.group, From: r.from, To: r.handler.config.Engine.Node,
		Term: r.term, Snapshot: r.meta,
	}
	m.SetHistory(r.history)
	r.handler.completed.Messages = append(r.handler.completed.Messages, m)
}

// pump passes the waiting bytes to the worker if it is idle.
func (r *receiving) pump() {
	if r.busy || r.complete || r.over || len(r.waiting) == 0 {
		return
	}
	if r.replaced != nil && r.replaced.busy {
		return
	}
	r.busy, r.replaced = true, nil
	chunks := r.waiting
	r.waiting = nil
	last := r.expect == r.meta.Size
	r.handler.workers.Go(Worker{Kind: WorkerReceive, Group: r.group}, func() func() {
		written, err := r.write(chunks, last)
		return func() { r.wrote(written, last, err) }
	})
}

// write appends chunks to the body on the worker, and makes it durable after the last one.
func (r *receiving) write(chunks [][]byte, last bool) (int64, error) {
	if r.writer == nil {
		w, err := r.handler.config.Snapshots.Create(r.group, r.meta.Position)
		if err != nil {
			return 0, fmt.Errorf("create: %w", err)
		}
		r.writer = w
	}
	var written int64
	for _, chunk := range chunks {
		n, err := r.writer.Write(chunk)
		written += int64(n)
		if err != nil {
			return written, fmt.Errorf("write: %w", err)
		}
	}
	if !last {
		return written, nil
	}
	w := r.writer
	r.writer = nil
	size, checksum, err := w.Commit()
	if err != nil {
		return written, fmt.Errorf("commit: %w", err)
	}
	if size != r.meta.Size || checksum != r.meta.Checksum {
		return written, fmt.Errorf("%w: got size %d checksum %x, want %d %x",
			errSnapshotDiffers, size, checksum, r.meta.Size, r.meta.Checksum)
	}
	return written, nil
}

// wrote finishes a write: it acknowledges the bytes, and passes a complete snapshot to raft.
func (r *receiving) wrote(written int64, last bool, err error) {
	r.busy = false
	h := r.handler
	h.received, r.heard = true, h.config.Clock.Now()
	if r.over {
		h.stopOnSyncError(err)
		r.abandon()
		return
	}
	if err != nil {
		h.stopOnSyncError(err)
		h.config.Log.Error("receiving snapshot", "group", r.group, "from", r.from, "err", err)
		r.have = 0
		r.ack(true)
		h.receiving = slices.DeleteFunc(h.receiving, func(other *receiving) bool { return other == r })
		r.abandon()
		return
	}
	r.have += written
	r.logProgress(written)
	r.ack(false)
	if last {
		r.complete = true
		r.deliver()
	}
}

// logProgress logs each tenth of the body that a write completes, but at most once per
// progressBytes.
func (r *receiving) logProgress(written int64) {
	if step := max(r.meta.Size/10, progressBytes); r.have/step > (r.have-written)/step {
		r.handler.config.Log.Info("catching up", "group", r.group, "from", r.from,
			"received", r.have, "bytes", r.meta.Size)
	}
}

func (r *receiving) discard() {
	if r.writer != nil {
		r.writer.Abort()
		r.writer = nil
	}
}
