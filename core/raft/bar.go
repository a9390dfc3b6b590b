package raft

import "github.com/tidelock-raft/tidelock/core"

// Bar sets whether this replica must not lead and, with apply, must not return entries to apply
// either. It still votes, stores entries and acknowledges them. If it leads, it asks another voter
// to take over and steps down. If it is elected all the same, because it was a candidate or no
// voter can win without its log, it hands the log over, and its Role stays Candidate.
func (r *Raft) Bar(lead, apply bool) {
	if r.err != nil {
		return
	}
	if lead && r.leads() {
		r.stepDown()
	}
	r.barred, r.halted = lead, apply
}

// SetReluctant sets whether this replica leads only if no other voter can. It then has
// slowPriority, like one with a slow disk, and waits longer before it campaigns.
func (r *Raft) SetReluctant(on bool) {
	r.reluctant = on
	if r.role != Leader {
		r.resetElectionTimer()
	}
}

// TakeBack reports that the machine will not apply the entries after i that Take has returned. Take
// returns them again. The entry at i must be applied.
func (r *Raft) TakeBack(i core.Index) {
	r.Applied(i)
	r.applying = i
	r.unapplied.clear()
	r.trim()
}

// stepDown makes this replica a follower. A leader first asks the most up-to-date voter to take
// over.
func (r *Raft) stepDown() {
	if r.role == Leader {
		if p := r.transferTarget(); p != nil {
			r.send(core.Message{Kind: core.MsgTimeoutNow, To: p.id})
		}
	}
	r.becomeFollower(r.term, 0)
}

// Rebuild sets whether the next snapshot from the leader replaces the state of the machine even if
// the log already covers it. The snapshot must be newer than the newest one recorded.
func (r *Raft) Rebuild(on bool) { r.rebuild = on }

// Snapshot returns the newest recorded snapshot, which must not be modified.
func (r *Raft) Snapshot() *core.SnapshotMeta { return r.snapshot }

// rewind restarts the machine from a snapshot that the log covers; the entries after it are applied
// again. The log and the hard state stay. The snapshot is recorded, so that a restart of the
// process begins there too.
func (r *Raft) rewind(s core.SnapshotMeta) {
	if s.Index <= r.snapshot.Index {
		return // the log may have been compacted beyond it
	}
	term, err := r.log.term(s.Index)
	if err != nil {
		r.fail("read the term of a received snapshot", err)
		return
	}
	if term != s.Term {
		return // its entries differ from those committed here
	}
	r.rebuild = false
	r.snapshot = &s
	r.forgetMemberships()
	r.unapplied.clear()
	r.applied = min(r.applied, s.Index-1)
	r.applying, r.restoring = s.Index, s.Index
	r.staged.snapshot, r.staged.restore = r.snapshot, r.snapshot
}
