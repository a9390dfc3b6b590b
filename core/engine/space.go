package engine

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/raft"
)

// maxTrimWaits is the number of reliefs for which a leader keeps entries before its snapshot for a
// follower that lags.
const maxTrimWaits = 10

// DiskUse is what a replica keeps on the disk.
type DiskUse struct {
	Group         core.GroupID
	SnapshotBytes int64 // of the newest snapshot
	LogBytes      int64 // of the entries after it
	Leader        core.NodeID
	Members       []core.Member // read-only
	Applied, Last core.Index    // the newest entries in the state, and in the log
	HasFailed     bool          // its last snapshot could not be written

	// The results that its state keeps for idempotency keys and for sessions. The node sets them.
	KeyBytes, ReplyBytes int64

	SnapshotIndex core.Index        // of the newest snapshot
	Level         core.FeatureLevel // of the newest membership
	IsBraked      bool              // see Engine.Brake

	// Uncounted are the voters that answer this leader from a disk without a vote.
	Uncounted []core.NodeID
	// Commit is the newest entry that the replica knows to be committed.
	Commit core.Index
}

// Relief says what a replica is to do for a disk that fills up. IsShort and Bar hold until the next
// Relief of the group.
type Relief struct {
	Group      core.GroupID
	IsShort    bool // keep no entries before the snapshot, and write snapshots without pauses
	Bar        bool // do not lead; a leader hands over once another voter has its log
	Snapshot   bool // take a snapshot at the next checkpoint
	Checkpoint bool // as the leader, make the newest entry a checkpoint, for the snapshots of all

	// Fetch makes a follower ask its leader for a snapshot after this index; zero: for none. The
	// snapshot replaces the state of a braked replica, even if its log has all entries.
	Fetch core.Index
}

// relief is the state of a group that Relief sets.
type relief struct {
	isShort, isBarred bool
	hasFailed         bool       // the last snapshot could not be written
	trimmed           core.Index // the newest snapshot before which the log has no entry
	waits             int        // see maxTrimWaits
}

// DiskUses returns the use of each group, ascending.
func (e *Engine) DiskUses() []DiskUse {
	uses := make([]DiskUse, len(e.groups))
	for i, g := range e.groups {
		s := g.raft.Status()
		uses[i] = DiskUse{
			g.id, g.snapshotSize, g.logBytes(), g.raft.Leader(), g.members().Members, s.Applied, s.Last,
			g.relief.hasFailed, 0, 0, g.raft.Snapshot().Index, g.members().FeatureLevel(), g.brake.isOn,
			uncounted(&s), s.Commit,
		}
	}
	return uses
}

// uncounted returns DiskUse.Uncounted.
func uncounted(s *raft.Status) (ids []core.NodeID) {
	for _, p := range s.Peers {
		isVoter := p.Member.Role&(core.Voter|core.Outgoing) != 0
		if s.Role == raft.Leader && isVoter && p.Disk != 0 && !p.Counts {
			ids = append(ids, p.ID)
		}
	}
	return ids
}

// logBytes returns the size of the entries after the newest snapshot.
func (g *group) logBytes() int64 {
	return g.unsavedBytes + g.sinceBytes + int64(g.raft.Backlog().Uncommitted)
}

// relieve carries out a Relief. At the end of a shortage it repeats a snapshot that has failed,
// because the next one of a group with few writes may be far away.
func (g *group) relieve(r Relief, at moment, out *Effects) {
	if g.relief.hasFailed && g.relief.isShort && !r.IsShort {
		r.Snapshot, r.Checkpoint = true, true
	}
	g.relief.isShort = r.IsShort
	if r.Bar != g.relief.isBarred {
		g.relief.isBarred = r.Bar
		g.bar()
	}
	if s := &g.saving; r.Snapshot && s.at == 0 && g.stateTrusted() &&
		g.lastHandedOut > g.raft.Snapshot().Index {
		s.wanted = true
		g.newestBody = min(g.newestBody, g.lastHandedOut-1) // the last attempt may be repeated
	}
	if r.Checkpoint && g.leads() && g.lastHandedOut >= g.marked &&
		g.lastHandedOut > g.audit.requested {
		g.mark(at)
	}
	if leader := g.raft.Leader(); r.Fetch != 0 && leader != 0 && !g.leads() {
		if g.brake.isOn {
			g.raft.Rebuild(true)
		}
		g.send(out, core.Message{Kind: core.MsgResync, To: leader, Log: core.Position{Index: r.Fetch}})
	}
	g.trim()
}

// tickRelief makes a leader hand over if a Relief bars it. It must not just step down: the others
// may lack its entries, and it would be elected again.
func (g *group) tickRelief() {
	if g.relief.isBarred && g.leads() {
		_ = g.raft.Transfer(0) // it is repeated with each tick
	}
}

// trim removes the entries before the snapshot while the disk is short of space. A follower that
// still needs them would need the whole snapshot instead, so a leader waits a little for it.
func (g *group) trim() {
	r, snapshot := &g.relief, g.raft.Snapshot()
	if !r.isShort || r.trimmed == snapshot.Index {
		return
	}
	s, cut := g.raft.Status(), snapshot.Index
	if r.waits++; g.leads() && r.waits < maxTrimWaits {
		for _, p := range s.Peers {
			if p.ID != g.node && p.Active && p.State == raft.Replicating {
				cut = min(cut, p.Match)
			}
		}
	}
	if s.First > snapshot.Index {
		r.trimmed, r.waits = snapshot.Index, 0
	}
	_ = g.raft.Snapshotted(*snapshot, cut) // refused while the snapshot is being restored
}
