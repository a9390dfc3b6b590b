package space

import (
	"cmp"
	"sync/atomic"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/engine"
	"github.com/tidelock-raft/tidelock/core/session"
)

// view is what a node knows in one round. A node without a room is taken to have plenty, as are
// those of earlier versions, which send no reports.
type view struct {
	self   core.NodeID
	round  int
	rooms  map[core.NodeID]*room
	claims map[claimant]bool // see ageClaims
	groups map[core.GroupID]*group

	unsaved  int64 // the sum of group.unsaved
	changing int   // the number of groups with isChanging

	asked       atomic.Int64 // the number of groups that have asked for their share in this round
	askedBefore int          // the same for the round before
	given       int64        // the part of these shares for calls that were refused

	received atomic.Int64 // bytes of entries from leaders in this round
	before   int64        // the same for the round before, which the room may not show yet
}

// group is a replica in a view.
type group struct {
	*account
	*panel
	machine *session.Contract
	used    int64 // by its snapshot and its log
	log     int64 // the second of these
	size    int64 // the estimate of its next snapshot
	least   int64 // the same, if the log has not grown a machine that does not know its size
	state   int64 // Machine.Size, which counts more for each row than a snapshot needs, and events
	kept    int64 // the results for keys and sessions; part of state
	keys    int64 // the first of these
	events  int64 // Machine.EventBytes
	unsaved int64 // the growth of state since its snapshot that size may lack

	isChanging bool // state differs from that of the last round

	burst    *session.Bound // see diskBound; only for AdmitBounded
	hasBurst bool           // that was computed
}

// account is the part of a group that outlasts a round.
type account struct {
	openedAt  int          // its first round
	refused   atomic.Int64 // the length of the last command that was refused, until such a one fits
	refusedAt atomic.Int64 // its round

	// Only for Run.
	snapshotAt    int   // the round in which it was last asked for a snapshot
	snapshotBytes int64 // of its newest snapshot
	stateThen     int64 // group.state when that was first seen
	stateSaved    int64 // about the least that group.state was when that was begun
	stateAsked    int64 // group.state when the next one was first asked for; zero: none was
	keptIn        int64 // snapshotBytes, also while there is no Machine
	keptThen      int64 // group.kept when that was first seen
	stateLast     int64 // group.state in the last round
	statePeak     int64 // the highest since the round before that snapshot was seen
	stale         int64 // what it may hold beyond stateThen, until another one is asked for
	stateTried    int64 // group.state when it was last asked for a snapshot
	inVain        int   // how many in a row may have gained little
	isWatched     bool  // its machine observes its functions because of a disk

	// Only for Admit.
	admitted  meter
	tried     meter // those of admitted that had no room for growth
	isWaiting bool  // commands have lacked room since the round waitingAt
	waitingAt int
	isHeld    bool // commands have waited for a snapshot since the round heldAt
	heldAt    int
	heldLog   int64 // group.log when the last of them came
	isUnsure  bool  // unsaved growth may have used up the room since the round unsureAt
	unsureAt  int
}

// newGroup estimates the next snapshot of a replica. It has at most the old one, the log and the
// results kept since, unless an attempt has shown more; and at most the state, and what the old one
// had beyond the state.
func newGroup(a *account, u *engine.DiskUse, m *session.Contract, attempted int64) *group {
	g := &group{account: a, machine: m, used: u.SnapshotBytes + u.LogBytes}
	g.log = u.LogBytes
	g.kept, g.keys = u.KeyBytes+u.ReplyBytes, u.KeyBytes
	if a.keptIn != u.SnapshotBytes || u.LogBytes == 0 {
		a.keptIn, a.keptThen = u.SnapshotBytes, min(g.kept, u.SnapshotBytes)
	}
	g.size = max(g.used+g.newlyKept(), attempted)
	g.least = max(u.SnapshotBytes+g.newlyKept(), attempted)
	if m.Growing == nil {
		return g
	}
	size, _ := m.Growing.Size()
	g.events = m.Growing.EventBytes()
	g.state = size + g.events + g.kept
	if a.snapshotBytes != u.SnapshotBytes || u.LogBytes == 0 {
		// Deletions may have followed the snapshot before it was seen.
		a.stale = min(a.statePeak, u.SnapshotBytes) - g.state
		a.stateSaved = g.state
		if u.LogBytes > 0 { // and so may growth
			a.stateSaved = min(g.state, cmp.Or(a.stateAsked, a.stateLast, g.state))
		}
		a.stateAsked = 0
		a.snapshotBytes, a.stateThen, a.statePeak = u.SnapshotBytes, g.state, a.stateLast
	}
	g.isChanging = g.state != a.stateLast
	a.stateLast, a.statePeak = g.state, max(a.statePeak, g.state)
	g.size = min(g.size, g.state+max(u.SnapshotBytes-a.stateThen, 0))
	g.least = g.size
	g.unsaved = max(u.SnapshotBytes+g.state-a.stateSaved-g.size, 0)
	return g
}

// sizeAt returns the size that the disks must have room for, and the length of a command that was
// recently refused. After a refusal the size is a sixteenth higher, or growth would resume with
// each segment of the log that is freed.
func (g *group) sizeAt(round int) (size, refused int64) {
	refused = g.refused.Load()
	if refused == 0 || int64(round)-g.refusedAt.Load() > refusalRounds {
		return g.size, 0
	}
	return g.size + g.size/16, refused
}

// hasDrifted reports whether the state has grown or shrunk by a quarter since the last snapshot,
// and by so many bytes. Short commands may do either.
func (g *group) hasDrifted(bytes int64) bool {
	return g.drift() >= max(g.stateThen/4, bytes)
}

// drift returns the bytes by which the state differs from the last snapshot.
func (g *group) drift() int64 { return max(g.state-g.stateThen, g.stateThen-g.state, g.stale) }

// effect is the expected effect of a command on the size of a machine.
type effect int

const (
	trims   effect = -2 // shrinks, and is small
	shrinks effect = -1
	keeps   effect = 0
	grows   effect = 1
)

// demand is what a command asks of each disk.
type demand struct {
	effect  effect
	size    int64 // of the machine afterwards
	written int64 // to the log, beyond what the rooms show
}

func (d demand) fits(r *room) bool {
	if r != nil && r.writesTwice && d.written > 0 {
		d.written *= 2
	}
	return r == nil || r.free-d.written >= r.needs(d.effect, d.size)
}

// lacking returns the room because of which a leader must refuse a demand, or nil: one that has a
// veto, or one without which the voters are no majority.
func (v *view) lacking(g *group, d demand) (full *room) {
	for i := range g.members {
		m := &g.members[i]
		switch r := v.rooms[m.ID]; {
		case d.fits(r):
		case v.hasVeto(g, m, d):
			return r
		case isVoter(m) && (full == nil || !g.isReleased(m.ID)):
			full = r
		}
	}
	if full == nil || g.hasMajority(func(id core.NodeID) bool { return d.fits(v.rooms[id]) }) {
		return nil
	}
	return full
}

// hasVeto reports whether a member that lacks room for a demand refuses it, whatever the others
// have.
func (v *view) hasVeto(g *group, m *core.Member, d demand) bool {
	r := v.rooms[m.ID]
	binds := d.effect > shrinks && r.binds(d.size)
	switch {
	case m.ID == v.self && !g.isReleased(m.ID) && !v.mayOutvoteSelf(g, d):
		return true
	case g.byMajority:
		return binds && r.isSpent(g.size) && !g.isReleased(m.ID)
	case m.Role&core.Joining != 0: // it may be a voter before the next round
		return binds && r.free >= g.size
	}
	return binds && isVoter(m)
}

// mayOutvoteSelf reports whether this node stores a command for which only the others have room. It
// does so until it is spent, and released.
func (v *view) mayOutvoteSelf(g *group, d demand) bool {
	own := v.rooms[v.self]
	return g.byMajority && d.effect > shrinks && !own.isSmall(g.size) &&
		demand{shrinks, 0, d.written}.fits(own)
}

// overruns reports whether so many bytes of entries could take a member far beyond the point at
// which it is spent, before the leader sees that.
func (v *view) overruns(g *group, written int64) bool {
	for r := range v.roomsOf(g) {
		taken := written
		if r.writesTwice {
			taken *= 2
		}
		if g.byMajority && r.free >= r.snapshotRoom(g.size) && !r.isSmall(g.size+written) &&
			r.free-taken < r.snapshotRoom(g.size+written)-r.reserve/4 {
			return true
		}
	}
	return false
}

// fitsAnywhere reports whether no node would refuse a demand if it were a member.
func (v *view) fitsAnywhere(d demand) bool {
	for _, r := range v.rooms {
		if !d.fits(r) && r.binds(d.size) {
			return false
		}
	}
	return true
}

// bars reports whether this node must leave the lead to the others, because they can accept
// commands that it would have to refuse, or one that it has recently refused.
func (v *view) bars(g *group) bool {
	own := v.rooms[v.self]
	size, n := g.sizeAt(v.round)
	for _, d := range []demand{{shrinks, 0, 0}, {grows, g.size, 0}, {grows, size + n, n}} {
		if d.fits(own) || v.mayOutvoteSelf(g, d) ||
			!g.byMajority && d.effect == grows && own.binds(d.size) {
			continue
		}
		all := panel{members: g.members, held: g.held} // a follower may not hear the others
		if all.hasMajority(func(id core.NodeID) bool { return d.fits(v.rooms[id]) }) {
			return true
		}
	}
	return false
}

// isShort reports whether a member of the group compacts its logs early.
func (v *view) isShort(g *group) bool {
	for r := range v.roomsOf(g) {
		if r.isShort {
			return true
		}
	}
	return false
}

// isLow reports whether the growth of the group is refused because of a member, or soon will be.
// That of timers and answers is refused earlier, until a snapshot shows the size.
func (v *view) isLow(g *group) bool {
	for r := range v.roomsOf(g) {
		if r.free-2*g.unsaved < r.needs(grows, g.size)+r.unit() {
			return true
		}
	}
	return false
}
