package raft

import (
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/internal/ring"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// Raft is one replica of one group. Its invariants are listed in the package comment.
type Raft struct {
	config Config
	limits Limits
	err    error // fatal: every method but the getters does nothing after it
	rand   random

	role             Role
	term             core.Term
	votedFor         core.NodeID
	votedDisk        core.DiskID // of the candidate votedFor; zero: unknown, as after a restart
	leader           core.NodeID
	electionElapsed  int  // ticks since the timer was reset; leader: since the last quorum check
	timerReset       bool // electionElapsed was reset since the last Take
	ticks            int  // since the start, modulo HeartbeatTicks
	sinceLeader      int  // ticks since a leader was heard, at most ElectionTicks: see inLease
	electionTimeout  int  // drawn at random: see timeoutTicks
	leaderlessTerms  int  // begun since it heard a leader or committed as one: see timeoutTicks
	heartbeatElapsed int  // leader: ticks since the last heartbeat

	log       raftLog
	commit    core.Index
	applying  core.Index // the last entry returned in Output.Apply or covered by Output.Restore
	applied   core.Index // the last entry reported by Applied
	amnesia   bool       // this replica may have forgotten votes and entries: see emptylog.go
	differs   bool       // the leader of this term lacks entries committed here: see differs.go
	restoring core.Index // the snapshot returned in Output.Restore, until it is applied; else zero
	unapplied byteCounter
	barred    bool // must not lead: see Bar
	halted    bool // returns no entries to apply: see Bar
	reluctant bool // leads only if no other voter can: see SetReluctant
	isHeld    bool // does not campaign with an empty log: see HoldBootstrap
	rebuild   bool // the next snapshot replaces the machine's state: see Rebuild

	blocked       core.NodeID // the last voter to which it has refused a pre-vote: see interim.go
	blockingTicks int         // ticks for which that refusal still counts

	damaged core.Index // see Damage

	snapshot     *core.SnapshotMeta // the newest recorded; immutable, as messages share it
	memberships  []membershipRecord
	history      core.History    // committed; ID zero: unknown
	newHistories []historyRecord // of uncommitted entries, ascending
	voters       quorum.Joint
	peers        []peer
	admitted     []admission // by Admit, since a leader was last heard

	removed       bool       // the group has permanently removed this replica
	transfer      transfer   // leader: the leadership transfer in progress
	catchUpIndex  core.Index // leader: a learner whose log reaches this index has caught up
	quorumChecked bool       // leader: tickLeader has checked the quorum in this term
	slowDisk      slowDisk   // leader: how long commits wait for its disk
	yielding      int        // ticks for which this replica still has slowPriority, in any role
	staying       int        // ticks for which it does not yield again; see acceptPlacement

	termStart     core.Index // leader: the first entry of its term
	lastTime      int64      // leader: Entry.Time of the last entry
	uncommitted   byteCounter
	appendedBytes uint64 // appended as leader since the start
	round         uint64 // leader: the newest confirmation round of this term
	answeredRound uint64 // follower: the newest round answered in this term
	reads         reads
	delaysCommit  bool // see DelayCommit
	commitDue     bool // the commit index must be sent without further delay

	writeSeq    uint64           // the newest write returned by Take
	writes      ring.Ring[write] // returned by Take, not yet durable
	durableHard core.HardState   // the hard state known to be durable
	staged      staged
}

// New returns a replica that continues from the state in a store. The state machine must hold the
// state of st.Snapshot. New reads the log after that snapshot, to find memberships and to fill the
// cache. It returns core.ErrCorrupt if st violates the invariants of core.State, and the errors of
// log.
func New(c Config, st core.State, log Log) (*Raft, error) {
	c, err := c.withDefaults()
	if err != nil {
		return nil, err
	}
	if err := checkState(st); err != nil {
		return nil, fmt.Errorf("start group %d: %w", c.Group, err)
	}
	snapshot := st.Snapshot
	r := &Raft{
		config: c, rand: newRandom(c),
		term: st.Hard.Term, votedFor: st.Hard.Vote, durableHard: st.Hard,
		commit:   max(snapshot.Index, min(st.Hard.Commit, st.Last.Index)),
		applying: snapshot.Index, applied: snapshot.Index,
		snapshot: &snapshot, history: c.History,
		memberships: []membershipRecord{{snapshot.Index, snapshot.Membership}},
		log:         raftLog{disk: log, start: st.Start, last: st.Last},
	}
	r.staged.reported, r.staged.reportedHistory = softState{Follower, r.term, 0}, c.History
	r.limits = Limits{c.CacheBytes, c.MaxUncommittedBytes, c.MaxApplyBytes}
	r.reads.number = uint64(c.Incarnation) << 32
	r.resetElectionTimer()
	if !c.Leases {
		r.sinceLeader = c.ElectionTicks // no leader relies on what was promised before
	}
	if err := r.loadLog(st); err != nil {
		return nil, fmt.Errorf("start group %d: read the log: %w", c.Group, err)
	}
	r.updatePeers()
	r.removed = r.MembershipAt(r.commit).Gone(c.ID)
	r.amnesia = hasAmnesia(c, st)
	return r, nil
}

// checkState returns an error if st violates the invariants of core.State.
func checkState(st core.State) error {
	s := st.Snapshot.Position
	switch {
	case st.Start.Index > s.Index || st.Start.Index > st.Last.Index,
		s.Index > st.Last.Index,
		st.Start.Index == st.Last.Index && st.Start != st.Last,
		st.Last.Term > st.Hard.Term, st.Start.Term > st.Last.Term, s.Term > st.Hard.Term,
		st.Hard.Term > maxTerm, st.Last.Index > maxIndex:
		return fmt.Errorf("%w: log from %v to %v, snapshot %v, term %d",
			core.ErrCorrupt, st.Start, st.Last, s, st.Hard.Term)
	}
	return st.Snapshot.Membership.Check()
}

// loadLog reads the log after the snapshot: it collects the memberships and keeps the newest
// entries in memory.
func (r *Raft) loadLog(st core.State) error {
	disk := r.log
	at := st.Snapshot.Position
	r.log.last = at
	for at.Index < st.Last.Index {
		page, _, err := disk.load(at.Index+1, st.Last.Index+1, min(chunkBytes, r.config.CacheBytes))
		if err != nil {
			return err
		}
		if err := checkEntries(at, page, r.term); err != nil {
			return fmt.Errorf("%w: %w", core.ErrCorrupt, err)
		}
		r.log.append(page)
		r.log.evict(r.config.CacheBytes, r.log.last.Index)
		r.adoptMemberships(page)
		at = r.log.last
	}
	if at != st.Last {
		return fmt.Errorf("%w: last entry is %v, want %v", core.ErrCorrupt, at, st.Last)
	}
	r.log.durable, r.log.unwritten = at.Index, at.Index+1
	return r.err
}

// Tick advances the logical clock by one tick.
func (r *Raft) Tick() {
	if r.err != nil {
		return
	}
	r.ticks = (r.ticks + 1) % r.config.HeartbeatTicks
	r.yielding = max(r.yielding-1, 0)
	r.staying = max(r.staying-1, 0)
	r.blockingTicks = max(r.blockingTicks-1, 0)
	if !r.timerReset { // a tick may have been due before the reset
		r.electionElapsed++
		r.sinceLeader = min(r.sinceLeader+1, r.config.ElectionTicks)
	}
	if r.role == Leader {
		r.tickLeader()
		return
	}
	r.tickReads()
	r.tickBootstrap()
	if r.role == Candidate && r.durableHard.Term != r.term {
		r.electionElapsed = 0 // its requests have not been sent yet
	}
	if r.electionElapsed >= r.timeoutTicks() {
		r.handleElectionTimeout()
	}
}

type handler func(*Raft, core.Message)

// handlers maps [role][message kind] to the handler. Messages without one are ignored.
var handlers = [roleCount][core.MsgTimeoutNow + 1]handler{
	Follower: {
		core.MsgPreVote:        (*Raft).handlePreVote,
		core.MsgVote:           (*Raft).handleVote,
		core.MsgAppend:         (*Raft).handleAppend,
		core.MsgSnapshot:       (*Raft).handleSnapshot,
		core.MsgReadIndex:      (*Raft).rejectReadIndex,
		core.MsgReadIndexReply: (*Raft).handleReadIndexReply,
		core.MsgTimeoutNow:     (*Raft).handleTimeoutNow,
	},
	PreCandidate: {
		core.MsgPreVote:      (*Raft).handlePreVote,
		core.MsgPreVoteReply: (*Raft).handlePreVoteReply,
		core.MsgVote:         (*Raft).handleVote,
		core.MsgAppend:       (*Raft).handleAppend,
		core.MsgSnapshot:     (*Raft).handleSnapshot,
		core.MsgReadIndex:    (*Raft).rejectReadIndex,
	},
	Candidate: {
		core.MsgPreVote:   (*Raft).handlePreVote,
		core.MsgVote:      (*Raft).handleVote,
		core.MsgVoteReply: (*Raft).handleVoteReply,
		core.MsgAppend:    (*Raft).handleAppend,
		core.MsgSnapshot:  (*Raft).handleSnapshot,
		core.MsgReadIndex: (*Raft).rejectReadIndex,
	},
	Leader: {
		core.MsgPreVote:     (*Raft).handlePreVote,
		core.MsgVote:        (*Raft).handleVote,
		core.MsgAppendReply: (*Raft).handleAppendReply,
		core.MsgReadIndex:   (*Raft).handleReadIndex,
	},
}

// Step handles a message from another replica. Messages that no correct replica sends are ignored.
func (r *Raft) Step(m core.Message) {
	if r.err != nil || !r.isValid(&m) || r.hasOtherHistory(&m) {
		return
	}
	hadVoted := r.votedFor != 0
	switch {
	case m.Kind == core.MsgRemoved:
		r.handleRemoved()
		return
	case r.isRemoved(m.From):
		r.answerRemoved(m)
		return
	case m.Term > r.term:
		if !r.handleHigherTerm(&m) {
			return
		}
	case m.Term < r.term:
		r.rejectStaleTerm(&m)
		return
	}
	if handle := handlers[r.role][m.Kind]; handle != nil {
		handle(r, m)
	}
	if hadVoted {
		r.keepVote()
	}
}

// handleHigherTerm adopts the higher term of a message (Raft §5.1). It reports whether the message
// is to be handled further.
func (r *Raft) handleHigherTerm(m *core.Message) bool {
	switch {
	case m.Kind == core.MsgPreVote, m.Kind == core.MsgPreVoteReply && !m.Reject:
		return true // the term is only a prospective one (thesis §9.6)
	case m.Kind == core.MsgVote && m.Force:
		r.sinceLeader = r.config.ElectionTicks // the old leader gave up its lease
		r.becomeFollower(m.Term, 0)
	case m.Kind == core.MsgVote && r.inLease():
		return false
	case m.Kind == core.MsgAppend, m.Kind == core.MsgSnapshot:
		r.becomeFollower(m.Term, m.From)
	default:
		r.becomeFollower(m.Term, 0)
	}
	return true
}

// rejectStaleTerm tells the sender of a message from an earlier term the current term. Without the
// reply a replica that is behind would stay so, because a pre-vote does not raise its term (thesis
// §9.6).
func (r *Raft) rejectStaleTerm(m *core.Message) {
	switch m.Kind {
	case core.MsgPreVote:
		r.replyToCandidate(*m, core.Message{Kind: core.MsgPreVoteReply, Reject: true})
	case core.MsgVote:
		r.replyToCandidate(*m, core.Message{Kind: core.MsgVoteReply, Reject: true})
	case core.MsgAppend, core.MsgSnapshot:
		r.send(core.Message{Kind: core.MsgAppendReply, To: m.From, Reject: true, Log: m.Log,
			Token: r.announcedPriority()}) // the sender may lead this term by now
	case core.MsgReadIndex:
		r.rejectReadIndex(*m)
	}
}

// becomeFollower makes this replica a follower in a term, of the given leader or, with zero, of an
// unknown one (Raft §5.2). The vote is cleared only if the term changes.
func (r *Raft) becomeFollower(term core.Term, leader core.NodeID) {
	if term != r.term || leader != r.leader || r.role != Follower {
		r.failAllReads()
	}
	if term != r.term {
		r.beginTerm(term)
	}
	if r.role != Follower {
		r.resetElectionTimer()
		r.uncommitted.clear()
		r.transfer = transfer{}
		for i := range r.peers {
			r.peers[i].inflight.clear()
		}
	}
	r.role, r.leader = Follower, leader
}

// beginTerm enters a later term, in which this replica has not voted yet.
func (r *Raft) beginTerm(term core.Term) {
	r.term, r.votedFor, r.answeredRound, r.differs = term, 0, 0, false
	r.leaderlessTerms = min(r.leaderlessTerms+1, maxLeaderlessTerms)
	r.staged.hardChanged = true
}

// maxLeaderlessTerms limits the back-off of elections to 16 times the timeout.
const maxLeaderlessTerms = 5

// timeoutTicks returns the electionElapsed at which this replica campaigns. Each term that has
// ended without a leader doubles it, until it is long enough for slow disks and links. Voters that
// took part in the same terms keep the order of their priorities; otherwise transferByPriority
// restores it. A pre-vote is repeated without back-off, because late answers to it still count.
func (r *Raft) timeoutTicks() int {
	if r.role == PreCandidate {
		return r.electionTimeout
	}
	factor := 1 << max(r.leaderlessTerms-1, 0)
	return r.electionTimeout*factor + r.rand.peek(factor) // or split votes would stay as likely
}

// resetElectionTimer draws a new random election timeout, which makes split votes rare (Raft §5.2).
func (r *Raft) resetElectionTimer() {
	r.electionElapsed = 0
	ticks := r.config.ElectionTicks
	r.electionTimeout = (1+r.config.Priority)*ticks + r.rand.below(ticks)
	if r.reluctant {
		r.electionTimeout += ticks
	}
}

// Err returns the error that stopped this replica, or nil. After an error every method but the
// getters does nothing.
func (r *Raft) Err() error { return r.err }

// fail stops this replica with an error. Only the first error is kept.
func (r *Raft) fail(doing string, err error) {
	if r.err == nil {
		r.err = fmt.Errorf("group %d: %s: %w", r.config.Group, doing, err)
	}
}

func (r *Raft) hardState() core.HardState {
	return core.HardState{Term: r.term, Vote: r.votedFor, Commit: r.commit}
}

// Role returns the role of this replica.
func (r *Raft) Role() Role {
	if r.isInterim() {
		return Candidate
	}
	return r.role
}

// LastIndex returns the index of the newest entry in the log.
func (r *Raft) LastIndex() core.Index { return r.log.last.Index }

// LastTime returns the Entry.Time of the newest entry in a leader's log. On other replicas it may
// be outdated.
func (r *Raft) LastTime() int64 { return r.lastTime }

// Leader returns the leader of the current term, or zero if it is unknown.
func (r *Raft) Leader() core.NodeID { return r.leader }

// Term returns the current term.
func (r *Raft) Term() core.Term { return r.term }

// Commit returns the index up to which the log is known to be committed.
func (r *Raft) Commit() core.Index { return r.commit }
