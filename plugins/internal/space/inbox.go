package space

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Inbox returns an inbox that keeps reports, drops the entries and snapshots that the node has no
// room for, and passes all else to next. The log is shared, so a write that waits for space would
// stop all machines.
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
	switch v := k.view.Load(); {
	case m.Kind == core.MsgAppend:
		if entries = k.passingEntries(m); entries < len(m.Entries) {
			if entries > 0 && v != nil && !k.fits(v, &shortened(*m, entries)[0]) {
				entries = 0
			}
			return entries, false
		}
		return 0, v == nil || k.fits(v, m)
	case m.Kind == core.MsgSnapshotChunk && m.Snapshot != nil:
		return 0, (v == nil || k.fits(v, m)) && k.holds(m) && k.passesChunk(m)
	}
	return 0, m.Term != 0 || !k.hear(m)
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

// hear keeps a report of a member, and reports whether the message is a report.
func (k *Keeper) hear(m *core.Message) bool {
	r, isReport := decodeReport(m)
	if !isReport || m.From == k.config.Node {
		return isReport
	}
	if _, isMember := k.config.Address(m.From); isMember {
		k.memory.hear(m.From, m.Data)
		k.stalls.hear(m.From, m.Data, k.config.Clock.Now())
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
// group pass, unless it is large and catching up: they include the drop of a machine.
func (k *Keeper) fits(v *view, m *core.Message) bool {
	own, fits := v.rooms[v.self], true
	switch {
	case own == nil:
	case m.Kind == core.MsgSnapshotChunk && m.Snapshot != nil:
		fits = own.takesSnapshot(m.Snapshot.Size)
	case m.Group == core.DefaultGroup &&
		(v.groups[m.Group] == nil || own.isSmall(v.groups[m.Group].size) || !k.stalls.hasGate(m.Group)):
	case m.Kind == core.MsgAppend && slices.ContainsFunc(m.Entries, isCommand):
		n := int64(m.Size())
		// The earlier ones count twice: each may have left nearly its length unused in a segment.
		earlier := v.received.Add(n) - n
		if fits = own.free-v.before-2*earlier-n >= own.floor(n); !fits {
			v.received.Add(-n)
		}
	}
	if !fits {
		k.declined.Store(uint64(m.Group))
		k.stalls.decline(m.Group, core.StalledDisk)
	}
	return fits
}

func isCommand(e core.Entry) bool {
	return e.Kind == core.EntryCommand || e.Kind == core.EntrySession
}
