package engine

import "github.com/tidelock-raft/tidelock/core"

// Events holds the events since the last Step. Zero fields mean that there were none.
type Events struct {
	Wall        int64          // time of day, Unix ns: the stamp for entries proposed in this step
	Wrote       uint64         // newest Effects.Batch that is durable
	Messages    []core.Message // from peers, in order of arrival
	Requests    []core.Request // from clients
	Applied     []Applied
	Served      []Served
	Noted       []Noted
	Saved       []Saved
	Lost        []Lost
	Damaged     []Damaged
	Reliefs     []Relief
	Purges      []Purge
	Unreachable []core.Addr // messages to these were lost
	Short       bool        // the store will soon be full unless logs are compacted
	Sick        bool        // the disk hangs or is full: this node leads no group meanwhile
	Reluctant   bool        // this node leads a group only if no other voter can
	Held        bool        // this node does not bootstrap the default group

	// Stalled are followers that cannot store. Their queries that wait for entries get a
	// *core.NotLeaderError.
	Stalled []core.GroupID
}

// Reset empties e and keeps its memory.
func (e *Events) Reset() {
	clear(e.Messages)
	clear(e.Requests)
	clear(e.Served)
	clear(e.Noted)
	*e = Events{
		Messages: e.Messages[:0], Requests: e.Requests[:0], Applied: e.Applied[:0],
		Served: e.Served[:0], Noted: e.Noted[:0], Saved: e.Saved[:0], Lost: e.Lost[:0],
		Damaged: e.Damaged[:0], Reliefs: e.Reliefs[:0], Unreachable: e.Unreachable[:0],
		Purges: e.Purges[:0],
	}
}

// Applied reports that a group's machine has applied the entries up to Index.
type Applied struct {
	Group    core.GroupID
	Restores uint64 // how often Work has replaced its state
	Index    core.Index

	// Spent is the time that it has spent on entries since its state was last replaced or opened, in
	// nanoseconds. Size is the size of its state in bytes, and Peak the highest since the last
	// report. They decide when a snapshot is due. Zero: unknown.
	Spent, Size, Peak int64
}

// Served reports that a group's machine has answered queries; Queries is their number as Waited
// counts them.
type Served struct {
	Group   core.GroupID
	Queries int
	Room    []core.Request // an empty slice to reuse, or nil
}

// Noted reports the digest of a group's machine (Work.Note).
type Noted struct {
	Group    core.GroupID
	Restores uint64 // as in Applied
	At       core.Position
	Digest   uint64 // zero: the machine has none
	Parts    []byte // from AppendParts; read-only from here on
	Lasting  Digest // of the same state; needed only with Config.KeepDigests
}

// Saved is the result of taking a snapshot (Work.Save).
type Saved struct {
	Group core.GroupID
	OK    bool              // false: it could not be taken; Meta has at most the position
	Meta  core.SnapshotMeta // without Membership, which the engine knows

	Spent, Size int64 // as in Applied, at the position of the snapshot
	Took        int64 // the nanoseconds that writing it took, without its pauses
}

// Lost reports that the transfer of a snapshot (Effects.Transfers) to a peer was interrupted.
type Lost struct {
	Group core.GroupID
	To    core.NodeID
}

// Damaged reports that the body of a group's snapshot at Index is missing or damaged.
type Damaged struct {
	Group core.GroupID
	Index core.Index

	IsEntry bool // the entry at Index is damaged instead
}

// Effects is what a node has to do after a Step. The engine owns the slices and reuses them at the
// next Step; what their elements point to is read-only, and stays valid.
//
// The node keeps these promises:
//  1. It writes to the store in order, and reports a batch in Events.Wrote once it is durable.
//  2. Send may be sent at once. AfterWrite is sent when the batch with number Batch, and all before
//     it, are durable.
//  3. If History is not zero, it is durable before Send is sent and anything else is done.
//  4. The work for one group's machine is done in order. Results go to their callers, and Applied
//     reports each piece. Work that is not done is returned by Engine.Brake.
type Effects struct {
	Batch      uint64        // number of the newest batch handed out, Write included
	Write      []core.Update // empty: nothing to write
	History    core.History  // core.DefaultGroup's history, if it has changed
	Send       Outbox
	AfterWrite Outbox
	Work       []Work
	Hurry      []core.GroupID // groups whose snapshot is to be written without pauses
	Transfers  []core.Message // snapshots to send, and chunks and acks that arrived
	Installed  []Installed
	Discarded  []Installed // snapshots of Work.Save that are not recorded, and may be removed
	Answers    []Answer
	Roles      []RoleChange
	Findings   []Finding
	Broken     []Broken
	Digests    []Digest // each replaces the kept digest of its group; see Config.KeepDigests

	OlderCopies []core.OlderCopy // see raft.Output; to be recorded before Send is sent
	Unheard     []core.NodeID    // the members that were silent when Config.PeerWait ran out
}

func (e *Effects) reset(batch uint64) {
	clear(e.Write)
	clear(e.Work)
	clear(e.Answers)
	e.Send.Reset()
	e.AfterWrite.Reset()
	e.Batch, e.History = batch, core.History{}
	e.Write, e.Work, e.Transfers = e.Write[:0], e.Work[:0], e.Transfers[:0]
	e.Installed, e.Answers, e.Roles = e.Installed[:0], e.Answers[:0], e.Roles[:0]
	e.Findings, e.Hurry, e.Broken = e.Findings[:0], e.Hurry[:0], nil
	e.Discarded = e.Discarded[:0]
	e.OlderCopies, e.Unheard = nil, nil
	e.Digests = e.Digests[:0]
}

// Work is a task of a group's machine. At most one of Restore, Entries and Queries is set. Note and
// Save refer to the state afterwards.
type Work struct {
	Group   core.GroupID
	Restore *core.SnapshotMeta // replace the state by this snapshot, whose body is on this node
	Entries []core.Entry       // apply these, of any kind, in order
	Calls   []Call             // callers waiting for results of Entries, ascending by index
	Queries []core.Request     // answer these from the resulting state
	Leader  core.NodeID        // as known now, for the replies to Queries
	Note    bool               // report the digest of the state in Events.Noted
	Save    bool               // take a snapshot, and report the result in Events.Saved
	MayWait bool               // a node without memory may leave Entries to Engine.Brake
}

// Join appends next's queries to w if both are only queries for one group's machine. It reports
// whether it did.
func (w *Work) Join(next *Work) bool {
	joined := len(w.Queries) > 0 && len(next.Queries) > 0 && w.Group == next.Group &&
		w.Leader == next.Leader && !w.Note && !w.Save
	if joined {
		w.Queries = append(w.Queries, next.Queries...)
		w.Note, w.Save = next.Note, next.Save
	}
	return joined
}

// Call is an unanswered command: the caller that waits for the result of the entry at Position.
type Call struct {
	core.Position
	Token  uint64
	Caller core.Caller // a client of this node; nil: the command came from another node
	From   core.NodeID // the node that forwarded the command, if Caller is nil
	Addr   core.Addr   // the address of From
	Traced *Traced     // of a forwarded command; nil: it has no trace
}

// Traced is the trace of a forwarded command, and when the command arrived.
type Traced struct {
	Trace   core.Trace
	Arrived core.Instant
}

// Answer is the reply to a request that does not involve the machine.
type Answer struct {
	Token  uint64
	Caller core.Caller
	Reply  core.Reply
}

// OwnResult is the error in the Answer to a forwarded command that the leader has answered by
// AppendApplied. This replica has applied the entry at Reply.Index, or a snapshot that includes it.
// The caller of the engine replaces the error by the result, or by core.ErrUnknownOutcome.
type OwnResult struct{ Group core.GroupID }

// Error implements error.
func (OwnResult) Error() string { return "engine: the result is local to this replica" }

// RoleChange reports a new role, term or leader of a replica.
type RoleChange struct {
	Group  core.GroupID
	Role   string
	Term   core.Term
	Leader core.NodeID // zero: unknown
}

// Finding is a condition of a replica that an operator must know about.
type Finding struct {
	Group       core.GroupID
	Kind        FindingKind
	Node        core.NodeID   // the node whose state differs, or that is to take over
	At          core.Position // of the checkpoint
	Collections []string      // the parts that differ, as far as they are known
}

// FindingKind is the kind of a Finding.
type FindingKind uint8

// The kinds of finding.
const (
	FoundDiverged  FindingKind = 1 // the leader has found a state that is not the majority's
	FoundUndecided FindingKind = 2 // states differ, and none has a majority
	Quarantined    FindingKind = 3 // this replica's state differs from the majority's
	Recovered      FindingKind = 4 // its new state agrees with the majority: the quarantine ends
	Removed        FindingKind = 5 // this replica was removed from the group

	ReplayDiffers    FindingKind = 6 // its state differs from that of its earlier run: see Expect
	OwnDigestDiffers FindingKind = 7 // the same for a replica that continues to serve

	SlowLeader FindingKind = 8 // this leader's disk is slow, and it hands over to Node
)

// Installed reports that this step's Write records a snapshot. Once it is durable, older bodies may
// be removed.
type Installed struct {
	Group core.GroupID
	At    core.Position
}
