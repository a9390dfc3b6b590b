package raft

import "github.com/tidelock-raft/tidelock/core"

// voteState is the answer of a voter in the current election.
type voteState uint8

const (
	votePending voteState = iota
	voteGranted
	voteRejected
)

// peer is what this replica knows of a member. Except for the vote, it is used by leaders, and
// starts anew with each term of leadership (Raft figure 2, nextIndex and matchIndex; thesis §10.2.1
// for pipelining).
type peer struct {
	id     core.NodeID
	member core.Member
	vote   voteState
	disk   core.DiskID // the disk that answered last, or is assumed; zero: unknown
	counts bool        // its votes and acknowledgements count: see updateCounts

	level core.FeatureLevel // last announced, or assumed; zero: none
	api   string            // last announced; empty: none

	isTransient bool // last announced to this leader, or else that of member

	state        PeerState
	match        core.Index  // the last entry known to be durable there and equal to ours
	next         core.Index  // the next entry to send
	inflight     byteCounter // unacknowledged Appends with entries; empty unless Replicating
	probeSent    bool        // Probing: a probe was sent; the next heartbeat repeats it
	active       bool        // it answered since the last quorum check
	activeBefore bool        // it answered in the interval before that check
	current      bool        // at the last check it held all that was committed at the one before
	diskActive   bool        // its voting disk answered since the last check
	replacesDisk bool        // at the last check it was current and its voting disk was silent
	differs      bool        // its committed entries differ from the leader's: see hasEntry
	amnesia      bool        // its last reply reported amnesia

	hold      core.Index // the log after this index is kept for it: see compactLimit; zero: none
	holdStart uint64     // Raft.appendedBytes when the hold began
	holdTicks int        // ticks since the hold began, as of the last quorum check

	unreadable core.Index // next, when the log could not be read for it: see failToSend

	snapshotTicks int // Snapshotting: ticks without news of the transfer
	snapshotsLost int // consecutive snapshots that were considered lost

	heartbeatDue   bool       // a heartbeat is due
	sentCommit     core.Index // the newest commit index sent to it
	sentRound      uint64     // the newest round that it was asked to confirm
	confirmedRound uint64     // the newest round that it confirmed
	promisedRound  uint64     // the newest round that it confirmed with the promise of a lease
	inReadQuorum   bool       // read rounds ask it first: see needsReadRound
	priority       uint64     // its Config.Priority, slowPriority or ineligible
	declined       bool       // it was asked to take over and did not in time
	matchRound     uint64     // the newest round when match last rose

	matchDisk core.DiskID   // the disk that has acknowledged match
	acked     core.Position // the entry at match, if the indexes are equal
}

// startProbing searches for the last matching entry, from next-1 down (Raft §5.3).
func (p *peer) startProbing(next core.Index) {
	p.state, p.next, p.probeSent = Probing, max(next, p.match+1), false
	p.inflight.clear()
}

// startReplicating sends entries without waiting for replies: the logs match up to match.
func (p *peer) startReplicating() {
	p.state, p.next, p.probeSent, p.snapshotsLost = Replicating, p.match+1, false, 0
	p.inflight.clear()
}

// recentlyActive reports whether the peer answered since the quorum check before the last.
func (p *peer) recentlyActive() bool { return p.active || p.activeBefore }

// remainsVoter reports whether the peer will still vote after a joint membership is left.
func (p *peer) remainsVoter() bool { return p.counts && p.member.Role&core.Voter != 0 }

// mayHaveAmnesia reports whether the peer has amnesia, or could have it after a restart because it
// has not acknowledged an entry: see emptylog.go.
func (p *peer) mayHaveAmnesia() bool { return p.amnesia || p.match == 0 }

// barred reports whether the peer has reported that it must not lead.
func (p *peer) barred() bool { return p.priority == ineligible }

// yields reports whether the peer is reluctant, or its disk was too slow for a leader.
func (p *peer) yields() bool { return p.priority == slowPriority }

// needsCommit reports whether the peer has entries that it does not know to be committed.
func (p *peer) needsCommit(commit core.Index) bool {
	return p.state == Replicating && p.sentCommit < min(commit, p.next-1)
}

// inflightFull reports whether the limit of unacknowledged entries is reached.
func (p *peer) inflightFull(c *Config) bool {
	return p.inflight.len() >= c.MaxInflight || p.inflight.bytes >= c.MaxInflightBytes
}
