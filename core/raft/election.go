package raft

import (
	"github.com/tidelock-raft/tidelock/core"
	"github.com/tidelock-raft/tidelock/core/quorum"
)

// Campaign starts an election with a pre-vote, unless this replica is the leader or must not
// campaign. With Config.Leases it does nothing within ElectionTicks of its start or of the last
// message from a leader.
func (r *Raft) Campaign() {
	if r.err != nil || r.role == Leader || !r.mayCampaign() || r.config.Leases && r.inLease() {
		return
	}
	r.sinceLeader = r.config.ElectionTicks // the caller knows that the leader is gone
	r.becomePreCandidate()
}

// mayCampaign reports whether this replica may start an election. It must not if
//   - it must not lead, unless its log blocks the election of a voter;
//   - its log is empty in a group that has committed entries, or after HoldBootstrap;
//   - the current term is not durable yet: a replica with a hanging disk would otherwise raise the
//     term with every timeout.
func (r *Raft) mayCampaign() bool {
	hasReason := r.mayLead() || r.blockingTicks > 0
	isHeld := r.isHeld && r.log.last == (core.Position{})
	return hasReason && !isHeld && !r.bootstrapsAgain(r.log.last) && r.durableHard.Term == r.term &&
		r.term < maxTerm
}

// mayLead reports whether this replica is neither barred nor removed, and is a voter in a
// membership since the last committed one. An uncommitted membership without it may exist only in
// its own log (thesis §4.2.2).
func (r *Raft) mayLead() bool {
	if r.barred || r.removed {
		return false
	}
	for n := len(r.memberships) - 1; n >= 0; n-- {
		m := r.memberships[n].membership
		self, _ := m.Find(r.config.ID)
		if self.Role&(core.Voter|core.Outgoing) != 0 && r.voteCounts(m, self, r.config.Disk) {
			return true
		}
		if r.memberships[n].index <= r.commit {
			break
		}
	}
	return false
}

// handleElectionTimeout campaigns because no leader was heard. A replica that must not campaign
// forgets its leader, so that it can vote for others. If it may have been removed without knowing
// it, it also requests pre-votes: the voters answer with MsgRemoved, and a pre-vote has no other
// effect.
func (r *Raft) handleElectionTimeout() {
	if r.mayCampaign() {
		r.becomePreCandidate()
		return
	}
	r.resetElectionTimer()
	r.becomeFollower(r.term, 0)
	self := r.peer(r.config.ID)
	mayBeRemoved := self == nil || !self.counts || r.bootstrapsAgain(r.log.last)
	if mayBeRemoved && !r.removed && r.term < maxTerm {
		r.requestVotes(core.Message{Kind: core.MsgPreVote, Term: r.nextTerm()})
	}
}

// nextTerm returns the term of the next campaign. The first leader after a restore begins an era.
// The term must not jump earlier: a replica that was restored into the wrong group would depose its
// leader.
func (r *Raft) nextTerm() core.Term {
	if r.endsWithBackup() {
		return max(r.term, r.log.last.Term.NextEra()) + 1
	}
	return r.term + 1
}

// endsWithBackup reports whether the log has no entry after the backup that it was restored from.
func (r *Raft) endsWithBackup() bool {
	return r.config.RestoredIndex != 0 && r.log.last.Index == r.config.RestoredIndex
}

// becomePreCandidate asks the voters whether they would vote for this replica, before it raises its
// term (thesis §9.6).
func (r *Raft) becomePreCandidate() {
	r.resetElectionTimer()
	r.failAllReads()
	r.role, r.leader = PreCandidate, 0
	r.resetVotes()
	r.voteForSelf()
	r.requestVotes(core.Message{Kind: core.MsgPreVote, Term: r.nextTerm()})
	r.tallyPreVotes()
}

// startElection raises the term and requests votes (Raft §5.2).
func (r *Raft) startElection() { r.becomeCandidate(false) }

// becomeCandidate starts an election in a new term; force says that the leader requested it (thesis
// §3.10). The vote for itself counts, and the requests are sent, once the term and the vote are
// durable.
func (r *Raft) becomeCandidate(force bool) {
	r.resetElectionTimer()
	r.failAllReads()
	r.role, r.leader = Candidate, 0
	r.beginTerm(r.nextTerm())
	r.votedFor, r.amnesia = r.config.ID, false
	r.resetVotes()
	r.requestVotes(core.Message{Kind: core.MsgVote, Force: force})
}

// voteForSelf records this replica's own vote, if the vote of its disk counts.
func (r *Raft) voteForSelf() {
	if self := r.peer(r.config.ID); self != nil {
		self.vote = voteRejected
		if r.voteCounts(r.membership(), self.member, r.config.Disk) {
			self.vote = voteGranted
		}
	}
}

func (r *Raft) resetVotes() {
	for i := range r.peers {
		r.peers[i].vote = votePending
	}
}

func (r *Raft) requestVotes(m core.Message) {
	for i := range r.peers {
		p := &r.peers[i]
		if p.id == r.config.ID || !r.voters.Has(p.id) {
			continue
		}
		if r.placed() {
			m.SetDisk(r.votingDisk(p.member))
			if m.Disk() == 0 {
				p.vote = voteRejected // the voter has no voting disk
				continue
			}
		}
		m.To, m.Log = p.id, r.log.last
		r.send(m)
	}
}

// tally calls won if this candidate has a quorum of votes, and makes it a follower if it can no
// longer get one.
func (r *Raft) tally(won func(*Raft)) {
	switch r.voters.Votes(func(id core.NodeID) (bool, bool) {
		b := r.peer(id).vote
		return b == voteGranted, b != votePending
	}) {
	case quorum.Won:
		won(r)
	case quorum.Lost:
		r.becomeFollower(r.term, 0)
	}
}

// recordVote records the answer of a voter. Only its first answer in an election counts.
//
// If the group has a history and this log still ends with its backup, the log lacks a committed
// entry. Voters that began without the backup cannot tell, because its terms may be higher than
// theirs. So no vote of a peer counts.
func (r *Raft) recordVote(m core.Message) {
	r.learnHistory(m.History())
	p := r.peer(m.From)
	if p == nil || p.vote != votePending || m.Candidate() != 0 && m.Candidate() != r.config.Disk {
		return // an answer to another disk of this node does not count
	}
	p.vote, p.disk, p.level = voteGranted, m.Disk(), m.FeatureLevel()
	p.recordAPI(&m)
	r.updateCounts(p)
	lacksHistory := r.history.ID != 0 && r.endsWithBackup()
	if m.Reject || lacksHistory || !r.voteCounts(r.membership(), p.member, p.disk) {
		p.vote = voteRejected
	}
}

// handlePreVoteReply counts a pre-vote (thesis §9.6). A grant has the prospective term, a rejection
// the voter's own.
func (r *Raft) handlePreVoteReply(m core.Message) {
	if !m.Reject && m.Term != r.nextTerm() {
		return
	}
	r.recordVote(m)
	r.tallyPreVotes()
}

// handleVoteReply counts a vote (Raft §5.2).
func (r *Raft) handleVoteReply(m core.Message) {
	r.recordVote(m)
	r.tally((*Raft).becomeLeader)
}

// countOwnVote counts this candidate's vote for itself if it is durable.
func (r *Raft) countOwnVote() {
	if r.durableHard.Term != r.term {
		return
	}
	r.voteForSelf()
	r.tally((*Raft).becomeLeader)
}

// inLease reports whether this replica must not vote because it leads, or has heard a leader within
// the minimum election timeout. Such votes would disrupt a working leader (thesis §4.2.3), which
// may also serve reads under a lease (thesis §6.4.1). Only time ends the restriction, not a higher
// term, which the leader may not have heard of. With Config.Leases it also applies after a start.
//
// Votes with Message.Force are exempt: the leader requested that election and has given up its
// lease, see Confirmed.
func (r *Raft) inLease() bool {
	return r.role == Leader || r.sinceLeader < r.config.ElectionTicks
}

// upToDate reports whether the candidate's log is at least as up-to-date as this one (Raft §5.4.1).
// A replica with amnesia considers what it may have forgotten: see emptylog.go.
func (r *Raft) upToDate(m core.Message) bool {
	if r.bootstrapsAgain(m.Log) || m.Log.Before(r.log.last) {
		return false
	}
	return !r.amnesia || m.Disk() != 0 || m.Log == (core.Position{})
}

// mayGrantVote reports whether this replica has not voted for another candidate in the term of m.
// It need not be a voter in its own membership, which may be outdated (thesis §4.1).
func (r *Raft) mayGrantVote(m core.Message) bool {
	if d := m.Disk(); d != 0 && d != r.config.Disk {
		return false
	}
	again := r.votedFor == m.From && (m.Candidate() == 0 || m.Candidate() == r.votedDisk)
	return m.Term > r.term || again || r.votedFor == 0 && r.leader == 0
}

// handlePreVote answers whether this replica would vote for the candidate (thesis §9.6). It changes
// neither term, vote nor timer.
func (r *Raft) handlePreVote(m core.Message) {
	r.learnHistory(m.History())
	if r.inLease() {
		if r.bootstrapsAgain(m.Log) { // the reply names the history
			r.replyToCandidate(m, core.Message{Kind: core.MsgPreVoteReply, Reject: true})
		}
		return
	}
	if r.mayGrantVote(m) && r.upToDate(m) {
		r.noteGrant(&m)
		r.replyToCandidate(m, core.Message{Kind: core.MsgPreVoteReply, Term: m.Term})
		return
	}
	r.noteRefusal(&m)
	r.replyToCandidate(m, core.Message{Kind: core.MsgPreVoteReply, Reject: true})
}

// handleVote grants at most one vote in each term, to a candidate whose log is up-to-date (Raft
// §5.2, §5.4.1). The reply is sent once the vote is durable.
func (r *Raft) handleVote(m core.Message) {
	r.learnHistory(m.History())
	if !r.mayGrantVote(m) || !r.upToDate(m) {
		r.replyToCandidate(m, core.Message{Kind: core.MsgVoteReply, Reject: true})
		return
	}
	if r.votedFor != m.From && !m.Force && r.inLease() {
		return
	}
	if r.votedFor != m.From {
		r.votedFor, r.votedDisk, r.amnesia = m.From, m.Candidate(), false
		r.staged.hardChanged = true
	}
	r.electionElapsed, r.timerReset = 0, true
	reply := core.Message{Kind: core.MsgVoteReply, To: m.From}
	reply.SetCandidate(m.Candidate())
	r.sendAfterWrite(reply)
}

// replyToCandidate sends a reply that depends on no write but that of the term.
func (r *Raft) replyToCandidate(m, reply core.Message) {
	reply.To = m.From
	reply.SetCandidate(m.Candidate())
	r.send(reply)
}

// handleTimeoutNow starts an election immediately, at the leader's request (thesis §3.10). The
// candidate waits for its votes as long as after the longest back-off. Hearing the leader has ended
// its own, so with slow disks every such election would fail. The other voters time out as usual.
func (r *Raft) handleTimeoutNow(m core.Message) {
	if m.From == r.leader && r.mayCampaign() {
		r.acceptPlacement()
		r.becomeCandidate(true)
		r.electionTimeout <<= maxLeaderlessTerms - 1
	}
}

// becomeLeader initializes the leader's state (Raft figure 2) and appends an empty entry, because a
// leader can commit entries of earlier terms only together with one of its own (Raft §5.4.2, §8).
func (r *Raft) becomeLeader() {
	wall := r.snapshot.Time
	if r.log.last.Index > r.log.start.Index {
		last, err := r.log.entry(r.log.last.Index)
		if err != nil {
			r.fail("read the last entry", err)
			return
		}
		wall = last.Time
	}
	r.role, r.leader, r.lastTime, r.blockingTicks = Leader, r.config.ID, wall, 0
	if !r.mayLead() {
		r.leader, r.blockingTicks = 0, r.interimPatience()
	}
	r.electionElapsed, r.heartbeatElapsed, r.round = 0, 0, 1
	r.transfer, r.catchUpIndex, r.quorumChecked = transfer{}, r.log.last.Index, false
	r.uncommitted.clear()
	r.slowDisk = slowDisk{}
	withDisks, begin := r.firstDisks()
	for i := range r.peers {
		p := &r.peers[i]
		if p.vote == votePending && p.id != r.config.ID {
			p.disk, p.level = p.member.Disk, r.membership().Level
		}
		*p = peer{id: p.id, member: p.member, disk: p.disk, level: p.level, next: r.log.last.Index + 1}
		p.isTransient = p.member.Transient
		if p.id == r.config.ID {
			p.match, p.api, p.isTransient = r.log.durable, r.config.API, r.config.Transient
		}
		r.updateCounts(p)
	}
	r.termStart, r.admitted = r.log.last.Index+1, nil
	first := []core.Entry{{Kind: core.EntryNoop, Data: r.newHistoryData(begin)}}
	if begin {
		data, err := withDisks.AppendBinary(nil)
		if err != nil {
			r.fail("encode the initial disks", err)
			return
		}
		first = append([]core.Entry{{Kind: core.EntryMembership, Data: data}}, first...)
	}
	r.append(first)
}
