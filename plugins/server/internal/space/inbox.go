package space

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Inbox returns an inbox that keeps reports, drops the entries and snapshots that the disk has no
// room for, and passes all else to next. The log is shared, so a write that waits for space would
// stop all machines. Leaders refuse commands much earlier, unless they run an earlier version, this
// node is catching up, or other programs have filled its disk.
func (k *Keeper) Inbox(next core.Inbox) core.Inbox { return inbox{next, k} }

type inbox struct {
	core.Inbox
	keeper *Keeper
}

// Deliver implements core.Inbox.
func (in inbox) Deliver(msgs []core.Message) int {
	v, from := in.keeper.view.Load(), 0
	for i := range msgs {
		if m := &msgs[i]; (m.Term != 0 || !in.keeper.hear(m)) && (v == nil || in.keeper.fits(v, m)) &&
			in.keeper.memory.holds(m) {
			continue
		}
		if from < i {
			if from += in.Inbox.Deliver(msgs[from:i]); from < i {
				return from
			}
		}
		if msgs[i].Kind == core.MsgAppend && in.Inbox.Deliver(withoutEntries(msgs[i])) == 0 {
			return i
		}
		from = i + 1
	}
	if from < len(msgs) {
		from += in.Inbox.Deliver(msgs[from:])
	}
	return from
}

// withoutEntries returns an append that only tells the replica of its leader and the commit index.
// It asks for no reply, because an acknowledgment would make the leader send all entries again.
func withoutEntries(m core.Message) []core.Message {
	m.Entries, m.Round = nil, 0
	return []core.Message{m}
}

// hear keeps a report of a member, and reports whether the message is a report.
func (k *Keeper) hear(m *core.Message) bool {
	r, isReport := decodeReport(m)
	if !isReport || m.From == k.config.Node {
		return isReport
	}
	if _, isMember := k.config.Address(m.From); isMember {
		k.memory.hear(m.From, m.Data)
		k.mu.Lock()
		defer k.mu.Unlock()
		if r.isShort || r.free <= 2*r.reserve+2*r.used+plentyBytes {
			k.reports[m.From] = heard[room]{r, reportRounds}
		} else { // it was sent for the memory
			delete(k.reports, m.From)
		}
	}
	return true
}

// fits reports whether the disk has room for what a message brings. The entries of the default
// group always pass: they include the drop of a machine.
func (k *Keeper) fits(v *view, m *core.Message) bool {
	own, fits := v.rooms[v.self], true
	switch {
	case own == nil:
	case m.Kind == core.MsgSnapshotChunk && m.Snapshot != nil:
		fits = own.free-m.Snapshot.Size >= own.snapshotFloor(m.Snapshot.Size)
	case m.Kind == core.MsgAppend && m.Group != core.DefaultGroup &&
		slices.ContainsFunc(m.Entries, isCommand):
		n := int64(m.Size())
		// The earlier ones count twice: each may have left nearly its length unused in a segment.
		earlier := v.received.Add(n) - n
		if fits = own.free-v.before-2*earlier-n >= own.floor(n); !fits {
			v.received.Add(-n)
		}
	}
	if !fits {
		k.declined.Store(uint64(m.Group))
		k.stalls.decline(m.Group)
	}
	return fits
}

func isCommand(e core.Entry) bool {
	return e.Kind == core.EntryCommand || e.Kind == core.EntrySession
}
