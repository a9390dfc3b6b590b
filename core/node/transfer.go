package node

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// The body of a snapshot is sent in ordinary messages, so every transport carries it, and the
// faults of the simulator affect it. The receiver acknowledges the bytes that it has. The sender
// keeps a window of chunks in flight beyond them, and goes back to the newest ack after resendAfter
// without progress. An interrupted transfer resumes where the receiver is. Heartbeats continue
// meanwhile.
const (
	// ChunkBytes is the default of Config.ChunkBytes.
	ChunkBytes = 256 << 10

	transferWindow = 16 // chunks in flight beyond the newest ack

	resendAfter  core.Instant = 500e6 // ns without progress before going back to the newest ack
	giveUpAfter  core.Instant = 10e9  // ns without progress before the transfer is abandoned
	settledAfter core.Instant = 2e9   // ns for the receiver to install what it has received

	forgetAfter  core.Instant = 3e9  // ns without chunks before the receiver forgets a transfer
	resumeWithin core.Instant = 60e9 // the same, for one that is incomplete and still needed
)

// window returns the number of bytes that may be in flight.
func (h *Handler) window() int64 { return transferWindow * int64(h.config.ChunkBytes) }

// transfer handles the messages of transfers that the engine passes on: a snapshot to send, and
// chunks and acks that have arrived.
func (h *Handler) transfer(m *core.Message) {
	switch m.Kind {
	case core.MsgSnapshot:
		h.beginSending(m)
	case core.MsgSnapshotAck:
		for _, s := range h.sending {
			if s.group == m.Group && s.to == m.From {
				s.ack(m)
			}
		}
	case core.MsgSnapshotChunk:
		h.receive(m)
	}
}

// pumpTransfers continues all transfers, and removes those that have ended.
func (h *Handler) pumpTransfers() {
	for _, s := range h.sending {
		s.pump()
	}
	h.sending = slices.DeleteFunc(h.sending, func(s *sending) bool { return s.over })
	h.expireReceiving()
	if !h.received {
		return
	}
	h.received = false
	for _, r := range h.receiving {
		r.pump()
	}
}

// closeTransfers closes the files of all transfers. The workers are idle.
func (h *Handler) closeTransfers() {
	for _, s := range h.sending {
		s.close()
	}
	for _, r := range h.receiving {
		r.discard()
	}
	h.sending, h.receiving = nil, nil
}

// sendTo sends one message to a member of its group.
func (h *Handler) sendTo(m core.Message) {
	addr, ok := h.engine.Addr(m.Group, m.To)
	if ok && h.transport != nil {
		h.transport.Send(addr, []core.Message{m})
	}
}

// transferFailed reports to the engine that a transfer was interrupted.
func (h *Handler) transferFailed(g core.GroupID, to core.NodeID) {
	h.completed.Lost = append(h.completed.Lost, engine.Lost{Group: g, To: to})
}
