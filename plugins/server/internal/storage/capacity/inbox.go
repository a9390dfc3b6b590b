package capacity

import (
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// declineRounds is how long a replica stays stalled after a message has found no room.
const declineRounds = 5

// follower is the state of a replica that messages from its leader change. A group has one even
// before its first round.
type follower struct {
	gate       *gate // nil: it takes all that fits
	contact    contact
	lack       string // what the last message without room has lacked; see core.GroupStatus.Stalled
	declinedAt int
	behindTo   core.Index // the newest entry that was committed before the replica could follow
}

func (g *Guard) followerOf(id core.GroupID) *follower {
	if g.followers[id] == nil {
		g.followers[id] = &follower{contact: contact{away: g.away, heardAt: never, backAt: never}}
	}
	return g.followers[id]
}

// lackOf returns what a recent message has lacked, or "".
func (g *Guard) lackOf(f *follower) string {
	if g.round-f.declinedAt > declineRounds {
		return ""
	}
	return f.lack
}

// decline records that a message of a group has found no room, or that its replica is braked.
func (g *Guard) decline(f *follower, group core.GroupID, lack string) {
	f.lack, f.declinedAt = lack, g.round
	if lack == core.StalledDisk {
		g.declined.ForDisk = group
	} else {
		g.declined.ForMemory = group
	}
}

// shut gives a follower a gate that is closed, unless it has one.
func (f *follower) shut() *gate {
	if f.gate == nil {
		f.gate = new(gate)
	}
	return f.gate
}

// TakeAppend returns how many of the first entries of an append the replica gets. The log is
// shared, so a write that waits for space would stop all machines.
func (g *Guard) TakeAppend(m *core.Message, now core.Instant) int {
	f := g.followerOf(m.Group)
	passing := *m
	g.noteContact(f, m, now)
	if f.gate != nil {
		passing.Entries = m.Entries[:f.gate.passing(m)]
	}
	if !g.storesEntries(f, &passing) {
		g.decline(f, m.Group, core.StalledDisk)
		return 0
	}
	return len(passing.Entries)
}

// storesEntries reports whether the disk has room for an append, and counts it if so.
func (g *Guard) storesEntries(f *follower, m *core.Message) bool {
	own := g.self.disk
	if own == nil || g.isExempt(f, m) || !slices.ContainsFunc(m.Entries, isCommand) {
		return true
	}
	// The earlier ones count twice: each may have left nearly its length unused in a segment.
	n := int64(m.Size())
	floor := own.floor(n)
	if m.Group == core.DefaultGroup { // a drop may wait behind it
		floor = own.floor(0)
	}
	if own.Free-own.Passing-g.receivedBefore-2*g.received-n < floor {
		return false
	}
	g.received += n
	return true
}

// isExempt reports whether an append is stored even below the floor, because it may have the drop
// of a machine. It must be of the default group, and that must not be large and catching up. It
// must also be short.
func (g *Guard) isExempt(f *follower, m *core.Message) bool {
	r := g.byGroup[m.Group]
	if m.Group != core.DefaultGroup || r == nil {
		return m.Group == core.DefaultGroup
	}
	isLargeAndBehind := !g.disk.isSmall(r.next.size) && f.gate != nil
	return !isLargeAndBehind && m.Size() <= maxSmallBytes
}

// TakeChunk reports whether the replica gets a chunk of a snapshot.
func (g *Guard) TakeChunk(m *core.Message, now core.Instant) bool {
	f, size := g.followerOf(m.Group), m.Snapshot.Size
	if !g.self.disk.stores(size) {
		g.decline(f, m.Group, core.StalledDisk)
		return false
	}
	// A state is at least as large as its snapshot, and replaces the one that the replica has. One
	// that does not fit would end the node, and with it the node's other replicas.
	r := g.byGroup[m.Group]
	if r != nil && g.memory.limit > 0 && size-r.memory > max(g.memory.below(Peak), 0) {
		g.decline(f, m.Group, core.StalledMemory)
		return false
	}
	g.noteContact(f, m, now)
	if f.gate == nil {
		return true
	}
	if !f.gate.takesSnapshot || m.Snapshot.Index < f.gate.from {
		return false
	}
	f.gate.fetchAt = max(f.gate.fetchAt, g.round+minRestRounds) // no other snapshot meanwhile
	return true
}

// noteContact closes the gate of a replica if the node lacks plenty of room, and an append or a
// chunk has commands that were admitted without regard to that. It also sets follower.behindTo.
func (g *Guard) noteContact(f *follower, m *core.Message, now core.Instant) {
	r, last := g.byGroup[m.Group], core.Index(0)
	if r != nil {
		last = r.Last
	}
	if r == nil || len(r.members) == 0 { // a new replica does not know its level yet
		r = g.byGroup[core.DefaultGroup]
	}
	hasPlenty := g.self.disk == nil && g.self.memory == nil
	wasAway := r != nil && r.mayStall() && f.contact.isUnbounded(m, last, now)
	if wasAway && !hasPlenty {
		f.shut().reset()
	}
	mayLag := wasAway || f.contact.backAt == now || f.gate != nil
	endsBeforeCommit := len(m.Entries) > 0 && m.Entries[len(m.Entries)-1].Index < m.Commit
	if m.Kind == core.MsgSnapshotChunk {
		f.behindTo = m.Snapshot.Index
	} else if mayLag || endsBeforeCommit {
		f.behindTo = max(f.behindTo, m.Commit)
	}
}

// obey passes an order to the gate of its replica.
func (g *Guard) obey(o order, now core.Instant) {
	f := g.followerOf(o.group)
	if o.isExcluded {
		f.shut()
	}
	if f.gate == nil {
		return
	}
	if f.contact.hearOrder(now) {
		f.gate.reset()
	}
	f.gate.obey(o)
}

func isCommand(e core.Entry) bool {
	return e.Kind == core.EntryCommand || e.Kind == core.EntrySession
}
