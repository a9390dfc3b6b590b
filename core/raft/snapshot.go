package raft

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
)

// Errors returned by Snapshotted. The log is then unchanged.
var (
	// ErrOutdated is returned for a snapshot older than the newest recorded.
	ErrOutdated = errors.New("raft: a newer snapshot is recorded")
	// ErrSnapshot is returned for a snapshot that does not match the log or that covers entries
	// that are not applied.
	ErrSnapshot = errors.New("raft: snapshot does not fit the log")
)

// Snapshotted records a snapshot of the local machine, whose body must be durable, and compacts the
// log up to index compact (Raft §7), where compact ≤ meta.Index ≤ applied. Entries that a follower
// still needs are kept: see Config.MaxHoldBytes. meta.Membership must be the result of
// MembershipAt(meta.Index). Calling it again with the newest snapshot only compacts the log.
// Errors: ErrOutdated, ErrSnapshot, core.ErrMembership.
func (r *Raft) Snapshotted(meta core.SnapshotMeta, compact core.Index) error {
	switch {
	case r.err != nil:
		return r.err
	case meta.Index < r.snapshot.Index:
		return ErrOutdated
	case meta.Index > r.applied || compact > meta.Index:
		return fmt.Errorf("%w: snapshot at %d, cut at %d, applied %d",
			ErrSnapshot, meta.Index, compact, r.applied)
	}
	if err := meta.Membership.Check(); err != nil {
		return err
	}
	term, err := r.log.term(meta.Index)
	if err != nil {
		r.fail("read the term of a snapshot", err)
		return r.err
	}
	if term != meta.Term {
		return fmt.Errorf("%w: snapshot at %v, the log has term %d", ErrSnapshot, meta.Position, term)
	}
	if meta.Index > r.snapshot.Index {
		r.snapshot, r.staged.snapshot = &meta, &meta
		r.forgetMemberships()
	}
	if damaged := r.LastDamaged(); damaged != 0 && damaged < meta.Index {
		return r.compact(meta.Index)
	}
	return r.compact(r.compactLimit(compact))
}

// ReleaseSilent ends the holds (see Config.MaxHoldTicks) for the followers that no longer answer,
// and are not being sent a snapshot. The next Snapshotted may remove the entries that they lack.
func (r *Raft) ReleaseSilent() {
	for n := range r.peers {
		if p := &r.peers[n]; p.state != Snapshotting && !p.recentlyActive() {
			p.hold = 0
		}
	}
}

// compactLimit returns the index, at most i, up to which the log may be compacted. The log after a
// snapshot that was sent to a follower is kept until the follower has caught up. Otherwise a
// follower whose transfer takes longer than the interval between snapshots would always need
// another one. MaxHoldBytes and MaxHoldTicks limit this.
func (r *Raft) compactLimit(i core.Index) core.Index {
	for n := range r.peers {
		p := &r.peers[n]
		if r.role == Leader && p.hold > 0 && p.holdTicks < r.config.MaxHoldTicks &&
			r.appendedBytes-p.holdStart < uint64(r.config.MaxHoldBytes) {
			i = min(i, p.hold)
		}
	}
	return i
}

// compact removes the log up to index i.
func (r *Raft) compact(i core.Index) error {
	if i <= r.log.start.Index {
		return nil
	}
	term, err := r.log.term(i)
	if err != nil {
		r.fail("read the term of the last entry to compact", err)
		return r.err
	}
	r.log.compact(core.Position{Term: term, Index: i})
	r.staged.compact = i
	return nil
}

// sendSnapshot sends the newest snapshot to a follower that needs compacted entries (Raft §7). The
// caller transfers the body. It calls SnapshotProgress while the transfer makes progress, and
// SnapshotFailed if it is interrupted. Without any report the snapshot is sent again after
// Config.SnapshotTicks.
func (r *Raft) sendSnapshot(p *peer) {
	p.state, p.probeSent, p.snapshotTicks = Snapshotting, false, 0
	p.inflight.clear()
	p.hold, p.holdStart, p.holdTicks = r.snapshot.Index, r.appendedBytes, 0
	r.send(core.Message{Kind: core.MsgSnapshot, To: p.id, Snapshot: r.snapshot})
}

// SnapshotFailed reports that the transfer of a snapshot to a node was interrupted. It is sent
// again once the node answers a heartbeat.
func (r *Raft) SnapshotFailed(id core.NodeID) {
	if p := r.peer(id); p != nil && r.role == Leader && p.state == Snapshotting {
		p.startProbing(p.match + 1)
		p.probeSent, p.active, p.hold = true, false, 0
	}
}

// SnapshotProgress reports that the transfer of a snapshot to a node makes progress, which restarts
// the timeout of Config.SnapshotTicks.
func (r *Raft) SnapshotProgress(id core.NodeID) {
	if p := r.peer(id); p != nil {
		p.snapshotTicks = 0
	}
}

// maxDoublings limits how often the timeout of a snapshot is doubled.
const maxDoublings = 10

// tickSnapshot considers a snapshot lost if nothing was heard of it for too long: the message may
// have been dropped, or the follower may have restarted during the transfer. The newest snapshot is
// sent when the follower answers again. tickSnapshot is called once in each election timeout.
func (r *Raft) tickSnapshot(p *peer) {
	if p.state != Snapshotting {
		return
	}
	p.snapshotTicks += r.config.ElectionTicks
	if p.snapshotTicks>>p.snapshotsLost < r.config.SnapshotTicks {
		return
	}
	p.snapshotsLost = min(p.snapshotsLost+1, maxDoublings)
	p.startProbing(p.match + 1)
	p.probeSent = true
}

// handleSnapshot handles InstallSnapshot after the body was transferred to this node (Raft §7). If
// the log already covers the snapshot, it is kept, and only a machine that is being rebuilt is
// restored from the snapshot. Otherwise the snapshot replaces the whole log.
func (r *Raft) handleSnapshot(m core.Message) {
	if !r.recordLeader(&m) {
		return
	}
	s := *m.Snapshot
	switch {
	case s.Index <= r.commit || r.matches(s.Position):
		r.commit = max(r.commit, s.Index)
		if r.rebuild {
			r.rewind(s)
		}
		r.acceptAppend(m, r.commit)
	case r.err == nil:
		r.installSnapshot(s)
		r.acceptAppend(m, s.Index)
	}
}

// installSnapshot replaces the log and the state of the machine by a snapshot. Writes and entries
// in progress belong to the old log and no longer count.
func (r *Raft) installSnapshot(s core.SnapshotMeta) {
	if r.log.last.Index > r.commit {
		r.recordDropped(r.commit + 1)
	}
	r.log.reset(s.Position)
	r.truncateWrites(0)
	r.rebuild, r.differs = false, false
	r.snapshot = &s
	r.memberships = []membershipRecord{{s.Index, s.Membership}}
	r.newHistories = nil
	r.updatePeers()
	r.commit, r.applying, r.restoring = s.Index, s.Index, s.Index
	r.unapplied.clear()
	r.staged.install, r.staged.restore = r.snapshot, r.snapshot
	r.staged.snapshot, r.staged.compact = nil, 0
}
