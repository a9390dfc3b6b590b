package space

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/plugins/server/internal/storage/capacity"
)

// Inbox returns an inbox that keeps reports, drops the entries and snapshots that the node has no
// room for, and passes all else to next.
func (k *Keeper) Inbox(next core.Inbox) core.Inbox { return inbox{next, k} }

type inbox struct {
	core.Inbox
	keeper *Keeper
}

// Deliver implements core.Inbox.
func (in inbox) Deliver(msgs []core.Message) int {
	from := 0
	for i := range msgs {
		entries, isWhole := in.keeper.takes(&msgs[i])
		if isWhole {
			continue
		}
		if from < i {
			if from += in.Inbox.Deliver(msgs[from:i]); from < i {
				return from
			}
		}
		if msgs[i].Kind == core.MsgAppend && in.Inbox.Deliver(shortened(msgs[i], entries)) == 0 {
			return i
		}
		from = i + 1
	}
	if from < len(msgs) {
		from += in.Inbox.Deliver(msgs[from:])
	}
	return from
}

// takes reports whether a message is passed on as it is. Of an append that is not, so many entries
// are.
func (k *Keeper) takes(m *core.Message) (entries int, isWhole bool) {
	isChunk, isReport := m.Kind == core.MsgSnapshotChunk && m.Snapshot != nil, capacity.IsReport(m)
	if isReport {
		if _, isMember := k.config.Address(m.From); !isMember || m.From == k.config.Node {
			return 0, false
		}
	} else if m.Kind != core.MsgAppend && !isChunk {
		return 0, true
	}
	now := k.config.Clock.Now()
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case isReport:
		k.guard.Hear(m, now)
		return 0, false
	case isChunk:
		return 0, k.guard.TakeChunk(m, now)
	}
	k.guard.NoteSnapshots(k.config.Snapshots.left.Load())
	entries = k.guard.TakeAppend(m, now)
	return entries, entries == len(m.Entries)
}

// shortened returns an append with only its first entries. Without any, it tells the replica of its
// leader and the commit index. It then asks for no reply, because an acknowledgment would make the
// leader send all entries again.
func shortened(m core.Message, entries int) []core.Message {
	m.Entries = m.Entries[:entries:entries]
	if entries == 0 {
		m.Entries, m.Round = nil, 0
	}
	return []core.Message{m}
}
