package raft

// The methods in this file are for a caller that runs many replicas on one node.

// Limits are the memory limits that can change while a replica runs. They begin as
// Config.CacheBytes, MaxUncommittedBytes and MaxApplyBytes.
type Limits struct {
	CacheBytes       int // zero: no applied entry stays in memory
	UncommittedBytes int
	ApplyBytes       int
}

// Limits returns the limits in force.
func (r *Raft) Limits() Limits { return r.limits }

// SetLimits changes the limits. Entries beyond a lowered limit of uncommitted or unapplied bytes
// stay, and later ones wait or are refused.
func (r *Raft) SetLimits(l Limits) {
	shrinks := l.CacheBytes < r.limits.CacheBytes
	r.limits, r.log.chunkLimit = l, 0
	if l.CacheBytes < r.config.CacheBytes {
		r.log.chunkLimit = min(max(l.CacheBytes, minChunkBytes), chunkBytes)
	}
	if shrinks {
		r.trim()
	}
}

// DelayCommit sets whether a leader's commit index waits for the next entries or the next tick,
// instead of being sent in a separate message. It never waits if a follower's read needs it.
func (r *Raft) DelayCommit(on bool) { r.delaysCommit = on }

// AlignHeartbeats makes a leader send heartbeats as if this replica had received this many ticks.
func (r *Raft) AlignHeartbeats(ticks int) { r.ticks = ticks % r.config.HeartbeatTicks }

// QuietTicks returns how many of the next ticks bring neither a heartbeat nor an election. The
// caller may deliver them later, but must do so before it calls any other method that changes the
// replica.
func (r *Raft) QuietTicks() int {
	switch {
	case r.role == Follower:
		return max(r.timeoutTicks()-r.electionElapsed-1, 0)
	case r.role == Leader && r.reads.waiting.Len() == 0 && !r.transfer.blocksProposals():
		return r.config.HeartbeatTicks - r.ticks - 1
	}
	return 0
}
