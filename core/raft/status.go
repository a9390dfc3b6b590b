package raft

import (
	"fmt"
	"slices"

	"github.com/tidelock-raft/tidelock/core"
)

// Role is the part that a replica plays (Raft §5.1).
type Role uint8

// The roles.
const (
	Follower     Role = iota // follows a leader, or waits for one
	PreCandidate             // asks whether it could win an election (thesis §9.6)
	Candidate                // requests votes
	Leader                   // accepts proposals and replicates the log

	roleCount
)

var roleNames = [roleCount]string{"follower", "pre-candidate", "candidate", "leader"}

// String returns the name of the role.
func (r Role) String() string {
	if r < roleCount {
		return roleNames[r]
	}
	return fmt.Sprintf("role(%d)", uint8(r))
}

// PeerState is the way in which a leader sends the log to a follower.
type PeerState uint8

// The peer states.
const (
	Probing      PeerState = iota // one message at a time, to find the last matching entry
	Replicating                   // several messages at a time, without waiting for replies
	Snapshotting                  // a snapshot is being sent; entries wait for it
)

var peerStates = [...]string{"probing", "replicating", "snapshotting"}

// String returns the name of the state.
func (s PeerState) String() string {
	if int(s) < len(peerStates) {
		return peerStates[s]
	}
	return fmt.Sprintf("state(%d)", uint8(s))
}

// Peer is the state of a member as the leader knows it. On other replicas only ID and Member are
// set.
type Peer struct {
	ID       core.NodeID
	Member   core.Member
	Disk     core.DiskID // the disk that answered last, or is assumed; zero: unknown
	Counts   bool        // its votes and acknowledgements count: see core.Membership.Placed
	State    PeerState
	Match    core.Index // the last entry known to be durable there and equal to the leader's
	Next     core.Index // the next entry to send
	Inflight int        // unacknowledged Appends with entries
	Active   bool       // it answered since the quorum check before the last
	Current  bool       // at the last quorum check it held all that was committed at the one before
	Barred   bool       // it has reported that it must not lead
	Yields   bool       // it is reluctant, or its disk was too slow for a leader
	Differs  bool       // its committed entries differ from the leader's

	Level core.FeatureLevel // the highest that it has announced, or is assumed to support
}

// Status is a description of a replica.
type Status struct {
	ID          core.NodeID
	Group       core.GroupID
	Role        Role
	Term        core.Term
	Vote        core.NodeID
	Leader      core.NodeID // zero: unknown
	Commit      core.Index
	Applied     core.Index
	First       core.Index // the first entry of the log, or the next if it is empty
	Last        core.Index
	Durable     core.Index  // the last entry known to be durable
	Snapshot    core.Index  // the index of the newest recorded snapshot
	ReadyToRead bool        // it leads and has committed an entry of its term
	Removed     bool        // it was removed from the group
	Transfer    core.NodeID // the target of a leadership transfer; zero: none
	Counted     bool        // it leads and Peer.Active is valid, as after a check of its quorum
	Settled     bool        // see Raft.Settled
	Uncommitted int         // bytes of uncommitted proposals
	Membership  core.Membership
	Peers       []Peer // all members, including this replica, in ascending order of ID
}

// Status returns a description of this replica.
func (r *Raft) Status() Status {
	s := Status{
		ID: r.config.ID, Group: r.config.Group,
		Role: r.Role(), Term: r.term, Vote: r.votedFor, Leader: r.leader,
		Commit: r.commit, Applied: r.applied,
		First: r.log.start.Index + 1, Last: r.log.last.Index, Durable: r.log.durable,
		Snapshot: r.snapshot.Index,
		Removed:  r.removed, Transfer: r.transfer.to,
		Counted:     r.leads() && (r.quorumChecked || r.isForming() && len(r.peers) == 1),
		ReadyToRead: r.leads() && r.commit >= r.termStart,
		Uncommitted: r.uncommitted.bytes,
		Membership:  r.membership(), Settled: r.Settled(),
	}
	s.Peers = slices.Grow(s.Peers, len(r.peers))
	for i := range r.peers {
		p := &r.peers[i]
		s.Peers = append(s.Peers, Peer{
			ID: p.id, Member: p.member, Disk: p.disk, Counts: p.counts,
			State: p.state, Match: p.match, Next: p.next,
			Inflight: p.inflight.len(), Active: p.recentlyActive(), Current: p.current, Barred: p.barred(),
			Yields: p.yields(), Differs: p.differs, Level: p.level,
		})
	}
	return s
}

// IsCaughtUp reports whether a leader may make a learner a voter at once: it answers, has the
// committed entries, names its disk where that is needed, and supports the feature level.
func (s Status) IsCaughtUp(p *Peer) bool {
	hasDisk := !s.Membership.Placed || p.Disk != 0
	return p.Active && p.Current && !p.Differs && hasDisk && p.Level >= s.Membership.Level
}

// Backlog holds the sizes in bytes of the entries that are not committed and not applied, with
// their Limits.
type Backlog struct {
	Uncommitted, MaxUncommitted int
	Unapplied, MaxUnapplied     int
}

// Backlog returns the current backlog.
func (r *Raft) Backlog() Backlog {
	return Backlog{
		r.uncommitted.bytes, r.limits.UncommittedBytes, r.unapplied.bytes, r.limits.ApplyBytes,
	}
}
