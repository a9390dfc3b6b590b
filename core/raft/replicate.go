package raft

import (
	"errors"
	"fmt"

	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// ErrProposal is returned by Propose for an entry of an unknown kind.
var ErrProposal = errors.New("raft: entry cannot be proposed")

// Propose appends entries to the leader's log: all of them or, if it returns an error, none. It
// sets the Position of each entry, and raises its Time to at least that of the entry before.
// Committed entries are returned in Output.Apply; Output.DroppedFrom reports entries whose outcome
// is unknown.
//
// Errors:
//   - *core.NotLeaderError if this replica does not lead.
//   - core.ErrBusy if too many bytes are uncommitted, or leadership is being transferred or given
//     up; and, for a membership, if the previous change or the leader's first entry is not
//     committed, or if its quorum needs a member that has yet to receive the log.
//   - core.ErrTooLarge if an entry exceeds MaxMessageBytes and MaxEntryBytes, or all of them
//     MaxUncommittedBytes.
//   - ErrProposal if the kind of an entry is unknown.
//   - core.ErrMembership if a membership is invalid, restores or forgets a removed node, or may
//     follow the current one only by way of a joint membership.
func (r *Raft) Propose(entries []core.Entry) error {
	if r.err != nil {
		return r.err
	}
	if !r.leads() {
		return &core.NotLeaderError{Leader: r.leader}
	}
	bytes, most := 0, max(r.config.MaxMessageBytes, r.config.MaxEntryBytes)
	for i := range entries {
		e := &entries[i]
		bytes += e.Size()
		switch {
		case e.Size() > most || bytes > r.config.MaxUncommittedBytes:
			return core.ErrTooLarge
		case !e.Kind.Valid():
			return fmt.Errorf("%w: it has kind %v", ErrProposal, e.Kind)
		}
	}
	if bytes > r.limits.UncommittedBytes-r.uncommitted.bytes || r.transfer.blocksProposals() {
		return core.ErrBusy
	}
	if err := r.checkMembershipChanges(entries); err != nil {
		return err
	}
	if r.history.ID == 0 {
		r.startHistoryIn(entries)
	}
	r.append(entries)
	if bytes > 0 {
		r.uncommitted.add(r.log.last.Index, bytes)
	}
	return nil
}

// checkMembershipChanges returns an error if entries contain a membership change that must not
// begin now. Only one change may be in progress, none before the leader has committed an entry of
// its term, and each quorum of the new voters must overlap each quorum of the current ones.
// Otherwise two leaders could commit different entries (thesis §4.1). The new voters must also be
// able to elect a leader.
func (r *Raft) checkMembershipChanges(entries []core.Entry) error {
	pending := !r.mayChangeMembership()
	for i := range entries {
		if entries[i].Kind != core.EntryMembership {
			continue
		}
		next, err := decodeMembership(&entries[i])
		switch {
		case err != nil:
			return err
		case pending:
			return core.ErrBusy
		case !r.voters.Meets(quorum.FromMembership(next)):
			return fmt.Errorf("%w: the quorums of %v and %v might not overlap",
				core.ErrMembership, r.membership(), next)
		}
		if err := next.Follows(r.membership()); err != nil {
			return err
		}
		if !r.canElect(next) {
			return core.ErrBusy
		}
		pending = true
	}
	return nil
}

// append adds entries of the current term to the leader's log.
func (r *Raft) append(entries []core.Entry) {
	for i := range entries {
		e := &entries[i]
		e.Position = core.Position{Term: r.term, Index: r.log.last.Index + 1 + core.Index(i)}
		e.Time = max(e.Time, r.lastTime)
		r.lastTime = e.Time
		r.appendedBytes += uint64(e.Size())
	}
	r.log.append(entries)
	r.followEntry()
	r.adoptMemberships(entries)
}

// tickLeader schedules heartbeats, and checks the quorum once in each election timeout. Heartbeats
// are scheduled by ticks since the start of the replica, not since the election, so that all groups
// of a node send theirs in the same tick.
func (r *Raft) tickLeader() {
	r.reads.askAll = true
	r.commitDue = true
	r.heartbeatElapsed++
	if r.ticks == 0 {
		r.heartbeatElapsed = 0
		r.round++
		for i := range r.peers {
			r.peers[i].heartbeatDue = true
		}
	}
	r.tickTransfer()
	r.tickSlowDisk()
	if r.electionElapsed >= r.config.ElectionTicks {
		r.checkQuorum()
	}
}

// checkQuorum makes the leader step down if no quorum has answered since the last check (thesis
// §6.2). Until its first commit, it waits as long as its election may have: see timeoutTicks.
func (r *Raft) checkQuorum() {
	if r.voters.Votes(func(id core.NodeID) (bool, bool) {
		p := r.peer(id)
		return p.counts && (id == r.config.ID || p.active), true
	}) != quorum.Won {
		if r.electionElapsed >= r.config.ElectionTicks<<r.leaderlessTerms {
			r.becomeFollower(r.term, 0)
		}
		return
	}
	r.electionElapsed = 0
	for i := range r.peers {
		p := &r.peers[i]
		p.current, p.activeBefore, p.active = p.active && p.match >= r.catchUpIndex, p.active, false
		p.replacesDisk, p.diskActive = p.current && !p.diskActive, false
		p.holdTicks += r.config.ElectionTicks
		if p.current {
			p.hold = 0
		}
		r.tickSnapshot(p)
	}
	r.catchUpIndex, r.quorumChecked = r.commit, true
	r.transferByPriority()
}

// takeLeader prepares the messages of a leader.
func (r *Raft) takeLeader() {
	r.advanceMembership()
	r.startReadRound()
	for i := range r.peers {
		if p := &r.peers[i]; p.id != r.config.ID && r.err == nil {
			r.replicateTo(p)
		}
	}
	r.commitDue = r.commitDue && r.Writing()
	r.sendTimeoutNow()
	r.stepDownIfRemoved()
	r.finishInterim()
}

// replicateTo sends entries to a peer, as far as its state and the limits allow. Otherwise it sends
// an Append without entries if a heartbeat is due, if a round must be confirmed, or if the peer
// does not know the commit index. The commit index alone waits for the end of the leader's own
// write: entries proposed meanwhile carry it, which halves the messages of a busy group.
func (r *Raft) replicateTo(p *peer) {
	if !r.mayReplicateTo(p) || p.awaitsRepair(r) {
		if p.heartbeatDue || p.sentRound == 0 {
			r.sendAppend(p, nil, true) // the reply names its disk
		}
		return
	}
	if p.state != Snapshotting && p.next <= r.log.start.Index {
		if p.active {
			r.sendSnapshot(p)
		} else if p.state == Replicating {
			p.startProbing(p.next) // send no snapshot to a node that is down
		}
	}
	switch p.state {
	case Probing:
		if !p.probeSent {
			p.probeSent = true
			r.sendEntries(p, r.config.MaxMessageBytes)
		} else if p.heartbeatDue {
			r.sendEntries(p, 0)
		}
	case Replicating:
		for p.state == Replicating && p.next <= r.log.last.Index && !p.inflightFull(&r.config) &&
			r.err == nil {
			r.sendEntries(p, r.config.MaxMessageBytes)
		}
	}
	asked := p.heartbeatDue || r.needsReadRound(p)
	if asked || !r.Writing() && p.needsCommit(r.commit) && (r.commitDue || !r.delaysCommit) {
		r.sendAppend(p, nil, asked)
	}
}

// sendEntries sends entries from p.next on, up to maxBytes but at least one if there is any.
func (r *Raft) sendEntries(p *peer, maxBytes int) {
	if p.next <= r.log.start.Index || p.next > r.log.last.Index {
		r.sendAppend(p, nil, true)
		return
	}
	entries, bytes, err := r.log.slice(p.next, r.log.last.Index+1, maxBytes)
	switch {
	case errors.Is(err, core.ErrCompacted):
		r.sendSnapshot(p)
		return
	case err != nil:
		p.failToSend(r, "read entries to send", err)
		return
	}
	r.sendAppend(p, entries, true)
	if p.state == Replicating {
		p.next += core.Index(len(entries))
		p.inflight.add(p.next-1, bytes)
	}
}

// sendAppend sends AppendEntries (Raft §5.3). If the peer cannot use the log, because the log
// begins too late or a snapshot is being sent, the message commits nothing. It then has the entry
// that the peer has acknowledged last, or the position zero, which matches every log. If asked is
// true, it requests a reply.
func (r *Raft) sendAppend(p *peer, entries []core.Entry, asked bool) {
	m := core.Message{Kind: core.MsgAppend, To: p.id, Entries: entries}
	if p.state != Snapshotting && p.next > r.log.start.Index && r.mayReplicateTo(p) &&
		!p.awaitsRepair(r) {
		term, err := r.log.term(p.next - 1)
		if err != nil {
			p.failToSend(r, "read the term before entries to send", err)
			return
		}
		m.Log = core.Position{Term: term, Index: p.next - 1}
		m.Commit = r.commit
		p.sentCommit = min(r.commit, m.Log.Index+core.Index(len(entries)))
	} else if p.state != Snapshotting && p.match < r.log.start.Index && p.acked.Index == p.match {
		m.Log = p.acked // before a snapshot hides that an older copy lacks it
	}
	if r.placed() && !r.placedCommitted() {
		m.SetDisk(p.disk)
	}
	if asked {
		m.Round = r.round
		p.sentRound, p.heartbeatDue = r.round, false
	}
	r.send(m)
}

// handleAppendReply handles the reply to AppendEntries or InstallSnapshot (Raft §5.3).
func (r *Raft) handleAppendReply(m core.Message) {
	p := r.peer(m.From)
	if p == nil || m.Round > r.round {
		return
	}
	if !r.recordDisk(p, &m) {
		return
	}
	p.active, p.priority, p.level, p.amnesia = true, m.Token, m.FeatureLevel(), m.Force
	p.recordAPI(&m)
	if is, isStated := m.Transient(); isStated {
		p.isTransient = is
	}
	if r.supportsLease(&m) {
		p.promisedRound = max(p.promisedRound, m.Round)
	}
	if m.Round > p.confirmedRound {
		p.confirmedRound = m.Round
		r.confirmReads()
	}
	switch {
	case m.Reject:
		r.appendRejected(p, m)
	case m.Log.Index > p.match && !r.hasEntry(m.Log):
		p.differs = true
	case m.Log.Index > 0:
		p.differs = false
		if m.Log.Index > p.match {
			p.acked = m.Log
		}
		r.appendAccepted(p, m.Log.Index)
	}
}

// hasEntry reports whether the leader's log has the entry at a position that a follower has
// acknowledged. If not, the follower holds committed entries that the leader lacks: a disk that had
// helped to commit them was replaced by an older copy. Then the acknowledgements of the follower do
// not count. For compacted entries hasEntry returns true.
func (r *Raft) hasEntry(at core.Position) bool {
	if at.Index > r.log.last.Index || at.Index < r.log.start.Index {
		return at.Index < r.log.start.Index
	}
	term, err := r.log.term(at.Index)
	if err != nil {
		r.fail("read the term of an acknowledged entry", err)
	}
	return err == nil && term == at.Term
}

// appendAccepted records that the log of a peer matches up to i.
func (r *Raft) appendAccepted(p *peer, i core.Index) {
	news := i > p.match
	if news {
		p.match, p.matchRound, p.matchDisk = i, r.round, p.disk
		if p.hold > 0 {
			p.hold = max(p.hold, i)
		}
	}
	p.next = max(p.next, i+1)
	p.inflight.release(i)
	switch p.state {
	case Probing:
		if news || i == p.next-1 {
			p.probeSent = false
			if p.match >= r.log.start.Index {
				p.startReplicating()
			} else {
				p.next = p.match + 1
			}
		}
	case Snapshotting:
		if p.match >= r.log.start.Index {
			p.startReplicating()
		}
	}
	if news {
		r.advanceCommit()
	}
}

// appendRejected moves p.next back (Raft §5.3). The hint in the reply is the last position in the
// follower's log that can match. The leader skips the terms that the follower cannot have, so each
// round trip skips at least one term.
func (r *Raft) appendRejected(p *peer, m core.Message) {
	switch {
	case m.Log.Index == 0 || p.state == Snapshotting:
		return
	case m.Log.Index <= p.match, m.Hint.Index < p.match && m.Round > p.matchRound:
		// Usually this is a delayed reply. But if the Append was sent after the follower had
		// acknowledged the entry, the follower has lost its log since.
		if m.Round <= p.matchRound {
			return
		}
		if c, ok := p.olderCopy(&m); ok {
			r.staged.olderCopies = append(r.staged.olderCopies, c)
		}
		p.match = 0
	case p.state == Probing && m.Log.Index != p.next-1:
		return
	}
	hint := min(m.Hint.Index, m.Log.Index-1, r.log.last.Index)
	if hint < r.log.start.Index {
		p.startProbing(hint + 1)
		return
	}
	at, err := r.log.lastAtMost(m.Hint.Term, r.log.start.Index, hint)
	if err != nil {
		r.fail("find where the logs match", err)
		return
	}
	next := at.Index + 1
	if at.Term > m.Hint.Term {
		next = at.Index // the entry at start cannot match either
	}
	p.startProbing(next)
}

// advanceCommit commits the entries that a quorum has made durable. Only an entry of the current
// term commits those before it, because an entry of an earlier term could still be replaced (Raft
// §5.4.2).
func (r *Raft) advanceCommit() {
	reached := quorum.Reached(r.voters, func(id core.NodeID) core.Index {
		if p := r.peer(id); p.counts {
			return p.match
		}
		return 0
	})
	if reached <= r.commit || reached < r.termStart {
		return
	}
	before := r.commit
	r.commit, r.leaderlessTerms = reached, 0
	r.uncommitted.release(reached)
	r.notifyRemoved(before)
}

// Unreachable reports that messages to a node were lost, so that unacknowledged entries are sent
// again.
func (r *Raft) Unreachable(id core.NodeID) {
	p := r.peer(id)
	if p == nil || r.role != Leader {
		return
	}
	r.reads.askAll = r.reads.askAll || p.inReadQuorum
	p.inReadQuorum = false
	if p.state == Replicating {
		p.startProbing(p.match + 1)
		p.probeSent = true
	}
}
