package node

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
)

// Stats holds the figures for monitoring that are not part of the status. They are sums over all
// groups. Counters begin at the start of the node.
type Stats struct {
	Queues []engine.Queue

	Sessions    int
	CommandKeys int // remembered with the results of their commands

	KeyBytes, SessionBytes int // of the keys with their results, and of the replies of sessions

	RefusedMessages uint64 // refused by Deliver because the queue was full
	LeaderChanges   uint64 // terms whose leader became known

	Snapshots         uint64 // written and verified
	SnapshotFailures  uint64
	SnapshotsSent     uint64 // transfers begun
	SnapshotsRestored uint64 // restored since startup
	SnapshotNS        int64  // total time spent on Snapshots
	SnapshotBytes     int64  // size of the newest of Snapshots

	// The following fields are not sums, because sessions and keys are limited per group.
	MostSessions, MostCommandKeys int    // the maximum over all groups
	DefaultLeaderChanges          uint64 // of core.DefaultGroup
}

// Stats returns the current figures. It returns false if the node has stopped.
func (n *Node) Stats() (Stats, bool) {
	queued := n.mailbox.stats() // first, because running the handler empties the mailbox
	s, ok := inHandler(n, n.handler.currentStats)
	s.Queues = append(queued.Queues, s.Queues...)
	s.RefusedMessages = queued.RefusedMessages
	return s, ok
}

// Clock returns the clock of the node.
func (n *Node) Clock() core.Clock { return n.config.Clock }

// inHandler returns the result of f, which the handler calls. It returns false if the node has
// stopped.
func inHandler[T any](n *Node, f func() T) (result T, ok bool) {
	answer := make(chan T, 1)
	if n.mailbox.post(func() { answer <- f() }) {
		n.notify()
		select {
		case result = <-answer:
			return result, true
		case <-n.ended:
		}
	}
	return result, false
}

func (b *mailbox) stats() Stats {
	b.mu.Lock()
	defer b.mu.Unlock()
	return Stats{RefusedMessages: b.refusedMessages, Queues: []engine.Queue{{
		Name: "requests", Length: len(b.events.Requests), MaxLength: b.maxRequests,
		Bytes: b.requestBytes, MaxBytes: b.maxRequestBytes,
	}, {
		Name: "messages", Length: len(b.events.Messages), MaxLength: b.maxMessages,
		Bytes: b.messageBytes, MaxBytes: b.maxBytes,
	}}}
}

func (h *Handler) currentStats() Stats {
	s := h.stats
	s.Queues = append(h.engine.Queues(), engine.Queue{
		Name: "queries", Length: int(h.queries.n.Load()), MaxLength: h.config.MaxRequests,
		Bytes: int(h.queries.bytes.Load()), MaxBytes: h.config.MaxRequestBytes,
	})
	s.KeyBytes, s.SessionBytes = h.keeper.Bytes()
	for _, m := range h.machines {
		s.Sessions += m.sessions
		s.CommandKeys += m.commandKeys
		s.MostSessions = max(s.MostSessions, m.sessions)
		s.MostCommandKeys = max(s.MostCommandKeys, m.commandKeys)
	}
	return s
}
