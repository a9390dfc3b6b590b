package core

import (
	"fmt"
	"strings"
)

// MessageKind is the kind of a message. The numbers are part of the wire format.
type MessageKind uint8

// The kinds of message. Each comment names the fields that the kind uses, apart from Group, From,
// To and Term, and from those of History, Disk, FeatureLevel, Wall and Promise, which earlier
// versions leave zero and ignore.
const (
	// MsgPreVote asks whether the receiver would vote for the sender (thesis §9.6): Log (last
	// position of the candidate), Data (the address of the candidate, in case the receiver does not
	// know it). Term is the term in which the candidate would campaign.
	MsgPreVote MessageKind = 1
	// MsgPreVoteReply answers MsgPreVote: Reject. Term is the term of the request if granted, else
	// the voter's own.
	MsgPreVoteReply MessageKind = 2
	// MsgVote is RequestVote (Raft §5.2): Log (last position of the candidate), Force (the leader
	// requested this election: vote even if it was heard recently).
	MsgVote MessageKind = 3
	// MsgVoteReply answers MsgVote: Reject, Data (the voter's client address, if any).
	MsgVoteReply MessageKind = 4
	// MsgAppend is AppendEntries, or a heartbeat if it has no entries (Raft §5.3): Log (the
	// position before the first entry), Entries, Commit, Round.
	MsgAppend MessageKind = 5
	// MsgAppendReply answers MsgAppend and MsgSnapshot: Round of the request, Token (the priority
	// of the follower, or the highest number if it must not lead). Accepted: Log, the position up
	// to which the logs match. Rejected: Log of the request, and Hint, the position in the
	// follower's log where the leader should continue to search (Raft §5.3). Data is the follower's
	// client address, while its membership lacks it. Force says that the follower may have lost its
	// disk, and refuses votes until it has caught up.
	MsgAppendReply MessageKind = 6
	// MsgSnapshot is InstallSnapshot (Raft §7): Snapshot. The body is sent before, as
	// MsgSnapshotChunk. The answer is a MsgAppendReply.
	MsgSnapshot MessageKind = 7
	// MsgSnapshotChunk is a part of the body of a snapshot: Snapshot, Offset, Data.
	MsgSnapshotChunk MessageKind = 8
	// MsgSnapshotAck answers MsgSnapshotChunk: Log (the position of the snapshot), Offset (the
	// number of bytes received, where the next chunk begins), Reject (the transfer has failed).
	MsgSnapshotAck MessageKind = 9
	// MsgReadIndex requests a read index from the leader (thesis §6.4): Token.
	MsgReadIndex MessageKind = 10
	// MsgReadIndexReply answers MsgReadIndex: Token, Commit (the read index), Reject (the receiver
	// does not lead).
	MsgReadIndexReply MessageKind = 11
	// MsgTimeoutNow requests that the receiver campaign immediately (thesis §3.10).
	MsgTimeoutNow MessageKind = 12
	// MsgForward forwards a client's request to the leader: Token, Data, Round (the RequestKind, or
	// zero for a command), and the fields of SetTrace.
	MsgForward MessageKind = 13
	// MsgForwardReply answers MsgForward: Token, Data, Reject (the request was not carried out).
	MsgForwardReply MessageKind = 14
	// MsgDigest reports the digest of a machine's state to the leader: Log (the checkpoint, an
	// index at which all replicas compute a digest), Token (the digest), Round (identifies the
	// state: it changes with each start and restore), Data (the digests of parts of the state).
	MsgDigest MessageKind = 15
	// MsgVerdict answers MsgDigest: Log, Token and Round of the report, Data (the result of the
	// comparison, and the parts that differ). A replica in the minority is quarantined.
	MsgVerdict MessageKind = 16
	// MsgResync requests a snapshot from the leader: Log.Index (the snapshot must be newer).
	MsgResync MessageKind = 17
	// MsgRemoved tells a node that it was removed from the group: Commit (the removal is committed
	// at or before this index).
	MsgRemoved MessageKind = 18

	// MsgRelay carries a piece of a request from a node without a replica of Group to one that has
	// one: Token, Offset, Round, Data. It needs LevelDirectory, and is not for the engine.
	MsgRelay MessageKind = 19
	// MsgRelayReply carries a piece of the answer to MsgRelay, in the same fields.
	MsgRelayReply MessageKind = 20

	maxMessageKind = MsgRelayReply
)

var messageKinds = [...]string{
	MsgPreVote: "PreVote", MsgPreVoteReply: "PreVoteReply",
	MsgVote: "RequestVote", MsgVoteReply: "RequestVoteReply",
	MsgAppend: "AppendEntries", MsgAppendReply: "AppendEntriesReply",
	MsgSnapshot: "InstallSnapshot", MsgSnapshotChunk: "SnapshotChunk", MsgSnapshotAck: "SnapshotAck",
	MsgReadIndex: "ReadIndex", MsgReadIndexReply: "ReadIndexReply", MsgTimeoutNow: "TimeoutNow",
	MsgForward: "Forward", MsgForwardReply: "ForwardReply",
	MsgDigest: "Digest", MsgVerdict: "Verdict", MsgResync: "Resync", MsgRemoved: "Removed",
	MsgRelay: "Relay", MsgRelayReply: "RelayReply",
}

// Valid reports whether this version knows the kind.
func (k MessageKind) Valid() bool { return k >= MsgPreVote && k <= maxMessageKind }

// String returns the name of the kind, as in the Raft paper.
func (k MessageKind) String() string {
	if k.Valid() {
		return messageKinds[k]
	}
	return fmt.Sprintf("kind(%d)", uint8(k))
}

// Message is a message from one node to another about one group. Slices and pointers in a sent
// message must not be modified.
type Message struct {
	Kind     MessageKind
	Reject   bool
	Force    bool // see MsgVote and MsgAppendReply
	Group    GroupID
	From, To NodeID
	Term     Term
	Log      Position
	Hint     Position
	Commit   Index
	Round    uint64 // number of a leader's confirmation round; echoed
	Token    uint64 // identifies a request; echoed
	Offset   int64  // in the body of a snapshot
	Entries  []Entry
	Data     []byte
	Snapshot *SnapshotMeta
}

// MessageOverhead is the size of a message without its entries, data and snapshot, as counted by
// Size.
const MessageOverhead = 192

// Size returns the size of the message in bytes, as used for all limits of queued messages.
func (m *Message) Size() int {
	n := MessageOverhead + len(m.Data)
	for i := range m.Entries {
		n += m.Entries[i].Size()
	}
	if m.Snapshot != nil {
		n += MessageOverhead * (1 + len(m.Snapshot.Membership.Members))
	}
	return n
}

// String returns a description with sender, receiver, kind and the fields that are set.
func (m Message) String() string {
	var b strings.Builder
	fmt.Fprintf(&b, "%d->%d %s group=%d term=%d", m.From, m.To, m.Kind, m.Group, m.Term)
	if m.Reject {
		b.WriteString(" reject")
	}
	if m.Force && m.Kind == MsgAppendReply {
		b.WriteString(" amnesia")
	} else if m.Force {
		b.WriteString(" force")
	}
	if m.Log != (Position{}) {
		fmt.Fprintf(&b, " log=%v", m.Log)
	}
	if promise, isStated := m.Promise(); promise > 0 {
		fmt.Fprintf(&b, " promise=%d", promise)
	} else if !isStated && m.Hint != (Position{}) {
		fmt.Fprintf(&b, " hint=%v", m.Hint)
	}
	if d := m.Disk(); d != 0 {
		fmt.Fprintf(&b, " disk=%x", uint64(d))
		m.SetDisk(0)
	}
	if d := m.Candidate(); d != 0 {
		fmt.Fprintf(&b, " candidate=%x", uint64(d))
		m.SetCandidate(0)
	}
	if level := m.FeatureLevel(); level != 0 {
		fmt.Fprintf(&b, " level=%d", level)
		m.SetFeatureLevel(0)
	}
	m.SetWall(0)
	if h := m.History(); h != 0 {
		fmt.Fprintf(&b, " history=%x", uint64(h))
		m.SetHistory(0)
	}
	for _, f := range []struct {
		name  string
		value uint64
	}{
		{"commit", uint64(m.Commit)}, {"round", m.Round},
		{"token", m.Token}, {"offset", uint64(m.Offset)},
	} {
		if f.value != 0 {
			fmt.Fprintf(&b, " %s=%d", f.name, f.value)
		}
	}
	if n := len(m.Entries); n > 0 {
		fmt.Fprintf(&b, " entries=%d [%v..%v]", n, m.Entries[0].Position, m.Entries[n-1].Position)
	}
	if len(m.Data) > 0 {
		fmt.Fprintf(&b, " data=%dB", len(m.Data))
	}
	if m.Snapshot != nil {
		fmt.Fprintf(&b, " snapshot=%v size=%d", m.Snapshot.Position, m.Snapshot.Size)
	}
	return b.String()
}
